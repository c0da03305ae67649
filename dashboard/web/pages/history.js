// The runs of all jobs, newest first, with filters.
import { nullIf, url } from '../api.js';
import {
    emptyState, needsControlTables, notice, pageHeader, redactionNote, tabs,
} from '../components.js';
import { h } from '../dom.js';
import { localTime } from '../format.js';
import { navigate } from '../navigation.js';
import { chartsButton, historyExtent, outcomes, runTable } from '../runs.js';
import { fullPage, pager, stoppedSearch } from '../search.js';

const filterNames = ['search', 'queue', 'kind', 'outcome', 'key', 'host', 'since', 'until', 'job'];

const filterOf = (query) => Object.fromEntries(filterNames.map((name) => [name, query.get(name)]));

export async function load(context) {
    if (!context.info.has_control_tables) return null;
    return Promise.all([
        fullPage(context, 'history', 'runs', filterOf(context.query)),
        context.get('history/settings'),
    ]).catch(nullIf('schema'));
}

function midnight(daysAgo) {
    const now = new Date();
    return new Date(now.getFullYear(), now.getMonth(), now.getDate() - daysAgo).toISOString();
}

// The form shows local times. The URL has UTC, so that a link means the same to everyone.
function typedFilter({ job, kind }) {
    const typed = { job, kind: kind === '' ? '' : null }; // no field can say "without a kind"
    for (const [name, text] of new FormData(document.querySelector('form.fields'))) {
        const value = name === 'search' ? text.trim() : text;
        const isTime = name === 'since' || name === 'until';
        if (value) typed[name] = isTime ? new Date(value).toISOString() : value;
    }
    return typed;
}

// A click also applies what has been typed, or the form would not describe the list below it.
const dayTabs = (filter) =>
    tabs('Period', [
        ['Any time', null, null],
        ['Today', midnight(0), null],
        ['Yesterday', midnight(1), midnight(0)],
    ].map(([label, since, until]) => ({
        label,
        href: url('history', { ...filter, since, until }),
        current: since === filter.since && until === filter.until,
        onclick: ({ target }) => {
            target.href = url('history', { ...typedFilter(filter), since, until });
        },
    })));

function filterForm(filter, runs, info) {
    const onsubmit = (event) => {
        event.preventDefault();
        navigate(url('history', typedFilter(filter)));
    };
    const field = (label, name, more = {}) =>
        h('label', { class: more.type }, label,
            h('input', { name, value: filter[name], 'data-key': filter[name], ...more }));
    const nameField = (label, name) => [
        field(label, name, { list: `${name}-names` }),
        h('datalist', { id: `${name}-names` },
            [...new Set(runs.flatMap((run) => run[name] ?? []))].sort()
                .map((value) => h('option', { value }))),
    ];
    const timeField = (label, name) => field(label, name, {
        type: 'datetime-local',
        value: filter[name] && localTime(filter[name]).slice(0, -3),
    });
    const choices = [...new Set(['', 'failures', ...outcomes, filter.outcome ?? ''])];
    const option = (value) =>
        h('option', { value, selected: value === filter.outcome },
            { '': 'any', failures: 'any failure' }[value] ?? value);
    return h('form.card.fields', { role: 'search', 'aria-label': 'History', onsubmit },
        !info.redacts && field('Text in the payload, error or log', 'search', { type: 'search' }),
        timeField('From', 'since'),
        timeField('Until', 'until'),
        info.has_queues && nameField('Queue', 'queue'),
        info.has_kinds && nameField('Kind', 'kind'),
        h('label', 'Outcome',
            h('select', { name: 'outcome', 'data-key': filter.outcome }, choices.map(option))),
        !info.redacts && field('Partition or unique key', 'key'),
        field('Host', 'host'),
        h('button.primary', 'Search'));
}

export function render(data, { query, info }) {
    if (!data) return [pageHeader('History'), needsControlTables('Past runs')];
    const [page, { settings }] = data;
    const filter = filterOf(query);
    const isFiltered = Object.values(filter).some((value) => value !== null);
    const extent = historyExtent(page.oldest, settings, filter.queue);
    const nothing = page.next_cursor
        ? stoppedSearch()
        : emptyState(isFiltered ? 'No run matches' : 'No runs', extent);
    return [
        pageHeader('History',
            isFiltered && h('a.button', { href: url('history') }, 'Clear the filters'),
            chartsButton(filter, info), dayTabs(filter)),
        filterForm(filter, page.runs, info),
        filter.job !== null && notice('neutral', h('span.name', `Runs of job ${filter.job}`)),
        filter.kind === '' && notice('neutral', 'Runs of jobs without a kind'),
        page.hasCutPayloads && notice('neutral',
            'Some payloads were cut or not kept, so the search may have missed runs.'),
        page.runs.length > 0 ? runTable(page.runs, info) : nothing,
        pager('history', filter, page, query, page.runs.length, 'run'),
        page.runs.length > 0 && h('p.note', extent, 'Times are in your time zone.'),
        redactionNote(info),
    ];
}
