// Keyboard shortcuts. Everything also works with Tab and Enter.
import { facts } from './components.js';
import { showDialog } from './dialogs.js';
import { h } from './dom.js';

const pageLinks = () => [...document.querySelectorAll('[data-shortcut]')];

function showHelp() {
    const keys = (...names) => names.map((name) => h('kbd', name));
    const shortcuts = [
        ...pageLinks().map((link) => [keys('g', link.dataset.shortcut), link.textContent]),
        [keys('j'), 'Next row'],
        [keys('k'), 'Previous row'],
        [keys('x'), 'Select the row'],
        [keys('/'), 'Search, or open a job by id'],
        [keys('?'), 'This list'],
    ];
    showDialog('Keyboard shortcuts', facts(shortcuts), h('button', 'Close'));
}

function focusRow(step) {
    const rows = [...document.querySelectorAll('tbody tr')].filter((row) => row.querySelector('a'));
    const current = rows.findIndex((row) => row.contains(document.activeElement));
    rows[Math.max(0, current + step)]?.querySelector('a').focus();
}

function focusSearch() {
    (document.querySelector('[type=search]') ?? document.querySelector('#open-job input')).focus();
}

export function listenForShortcuts() {
    const commands = {
        j: () => focusRow(1),
        k: () => focusRow(-1),
        x: () => document.activeElement.closest('tr')?.querySelector('[type=checkbox]')?.click(),
        '/': focusSearch,
        '?': showHelp,
    };
    let previous;
    document.getElementById('show-shortcuts').addEventListener('click', showHelp);
    addEventListener('keydown', (event) => {
        if (event.ctrlKey || event.metaKey || event.altKey) return;
        if (event.target.closest?.('input:not([type=checkbox]), select, dialog')) return;
        const link = previous === 'g' && pageLinks().find((a) => a.dataset.shortcut === event.key);
        const command = link ? () => link.click() : commands[event.key];
        previous = event.key;
        if (!command) return;
        event.preventDefault();
        command();
    });
}
