// How long the jobs of one kind wait and run, and how often they fail.
import { nullIf, url } from '../api.js';
import { runCharts } from '../charts.js';
import { emptyState, needsControlTables, pageHeader, redactionNote, tabs } from '../components.js';
import { h } from '../dom.js';
import { historyExtent, runTable, truncationNote } from '../runs.js';

const periods = [['1 h', 60], ['6 h', 360], ['24 h', 1440], ['7 d', 10_080]];
const intervals = [60, 300, 1800, 10_800, 86_400]; // seconds
const maxPoints = 72;

const filterOf = (query) => ({ kind: query.get('kind') ?? '', queue: query.get('queue') });
const minutesOf = (query) => Number(query.get('minutes') ?? 1440);
const intervalOf = (query) =>
    intervals.find((seconds) => seconds * maxPoints >= 60 * minutesOf(query)) ?? intervals.at(-1);

export async function load({ get, query, info }) {
    const filter = filterOf(query);
    const period = { minutes: minutesOf(query), interval_seconds: intervalOf(query) };
    return info.has_control_tables && Promise.all([
        get('run-stats', { ...filter, ...period }),
        get('history', { ...filter, limit: 10 }),
        get('history/settings'),
    ]).catch(nullIf('schema'));
}

export function render(data, { query, info }) {
    const filter = filterOf(query);
    const title = h('span.name', filter.kind ? `Kind ${filter.kind}` : 'Jobs without a kind',
        filter.queue && ` in queue ${filter.queue}`);
    if (!data) return [pageHeader(title), needsControlTables('Charts')];
    const [report, { runs, oldest }, { settings }] = data;
    return [
        pageHeader(title,
            tabs('Period', periods.map(([label, minutes]) => ({
                label,
                href: url('kind', { ...filter, minutes }),
                current: minutes === minutesOf(query),
            }))),
            h('a.button', { href: url('history', filter) }, 'All runs')),
        report.run_stats.length > 0
            ? runCharts(report, intervalOf(query))
            : emptyState('No runs in this period', historyExtent(oldest, settings, filter.queue)),
        truncationNote(report),
        runs.length > 0 && [h('h2', 'Latest runs'), runTable(runs, info)],
        redactionNote(info),
    ];
}
