// Lets the user choose among the tables of a configuration file, and keeps the choice in the URL.
import { loadTables, url } from './api.js';
import { h } from './dom.js';
import { currentSection } from './navigation.js';

let isReady = false;

function switcher(tables, table) {
    // Ids and filters belong to one table, so the other table opens at the start of the section.
    const onchange = ({ target }) => {
        location.assign(url(currentSection(), { table: target.value }));
        target.value = table; // the back button may restore this document
    };
    return h('select', { id: 'table', 'aria-label': 'Table', autocomplete: 'off', onchange },
        !tables.includes(table) &&
            h('option', { value: table, selected: true, disabled: true }, 'Choose a table'),
        tables.map((name) => h('option', { value: name, selected: name === table }, name)));
}

/** Must succeed once before a page is loaded, because it decides which table that page shows. */
export async function setUpTableSwitcher() {
    if (isReady) return;
    const { tables, table } = await loadTables();
    if (isReady) return;
    isReady = true;
    if (table === null) return;
    const query = new URLSearchParams(location.search);
    query.set('table', table);
    history.replaceState(null, '', `?${query}`);
    for (const link of document.querySelectorAll('.top-bar a')) {
        link.href = url(link.getAttribute('href'));
    }
    if (tables.some((name) => name !== table)) {
        document.querySelector('.brand').after(switcher(tables, table));
    }
}
