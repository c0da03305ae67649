// The overview of all queues, or of the one that `queue` names.
import { pauseButton } from '../actions.js';
import { url } from '../api.js';
import { activityCharts } from '../charts.js';
import {
    badge, count, emptyState, inexactNote, kindChartsLink, needsControlTables, none, notice,
    pageHeader, queueLink, queueName, table, tabs,
} from '../components.js';
import { h } from '../dom.js';
import { duration, elapsed, number, total } from '../format.js';
import { addLimitButton, limitTable } from '../limits.js';
import { truncationNote } from '../runs.js';

const periods = [['15 min', 15], ['1 h', 60], ['6 h', 360], ['24 h', 1440]];
const defaultMinutes = 60;

const minutesOf = (query) => Number(query.get('minutes') ?? defaultMinutes);

export async function load({ get, query, info }) {
    const [stats, activity, limits, runs] = await Promise.all([
        get('queues'),
        info.has_control_tables &&
            get('activity', { queue: query.get('queue'), minutes: minutesOf(query) }),
        // The user may lack privileges on the limits, which must not hide the queues.
        info.has_control_tables && get('limits').catch(() => null),
        info.has_control_tables &&
            get('run-stats', { queue: query.get('queue'), minutes: minutesOf(query) })
                .catch((error) => ({ error })),
    ]);
    return { stats, activity, runs, limits: limits?.limits ?? [] };
}

/** The states in which this table can have jobs, as [state, title]. */
export const statesOf = (info) => [
    ['due', 'Due'],
    ['running', 'Running'],
    info.has_unique_keys && ['deferred', 'Deferred'],
    ['scheduled', 'Scheduled'],
    ['retrying', 'Retrying'],
    info.has_due_times && ['waiting', 'Waiting'],
    info.has_dead_state && ['dead', 'Dead'],
    info.has_dead_state && info.records_errors && ['cancelled', 'Cancelled'],
    info.has_dead_state && info.records_errors && ['expired', 'Expired'],
    info.keeps_done_jobs && ['done', 'Done'],
].filter(Boolean);

const jobsUrl = (state, queue, kind = null) => url('jobs', { state, queue, kind });

function tiles(queues, queue, info) {
    const ages = queues.flatMap((one) => one.oldest_due_seconds ?? []);
    const tile = (title, tone, href, value) =>
        h('a.card.tile', { href, 'data-tone': tone }, h('span.dot', title), h('strong', value));
    return h('div.tiles', { 'data-key': 'tiles' },
        statesOf(info).map(([state, title]) =>
            tile(title, state,
                state === 'dead' ? url('errors', { state, queue }) : jobsUrl(state, queue),
                count(total(queues, state)))),
        info.has_due_times && tile('Oldest due', 'neutral', jobsUrl('due', queue),
            ages.length > 0 ? duration(Math.max(...ages)) : none()));
}

function status(queue) {
    if (queue.paused) return badge('paused', 'warning');
    if (queue.workers === 0) return badge('no worker', queue.due > 0 ? 'bad' : 'neutral');
    return queue.running > 0 || queue.due > 0 ? badge('active', 'good') : badge('idle', 'neutral');
}

// Each row is a queue, or a kind with its queue.
const rowUrl = (state, row, info) => jobsUrl(state, info.has_queues ? row.queue : null, row.kind);

const countColumns = (info) => [
    ...statesOf(info).map(([state, title]) => ({
        title,
        kind: 'number',
        cell: (row) => row[state] > 0
            ? h('a.plain', { href: rowUrl(state, row, info) }, count(total([row], state)))
            : h('span.muted', count(total([row], state))),
    })),
    info.has_due_times && {
        title: 'Oldest due',
        kind: 'number',
        cell: ({ oldest_due_seconds: age }) => (age === undefined ? none() : duration(age)),
    },
];

/** The counts of each kind in each of these queues. */
export const kindsOf = (queues) =>
    queues.flatMap(({ queue, kinds = [] }) => kinds.map((counts) => ({ ...counts, queue })));

const kindTable = (kinds, info) =>
    kinds.length > 0 && table('Kinds', kinds, ({ queue, kind }) => JSON.stringify([queue, kind]), [
        {
            title: 'Kind',
            kind: 'lead',
            cell: (row) => h('a.name', { href: rowUrl(null, row, info) }, row.kind),
        },
        info.has_queues && { title: 'Queue', cell: ({ queue }) => queueLink(queue, info) },
        ...countColumns(info),
    ]);

// A queue with several kinds gets a row for their sum, whose kind is null.
function withQueueTotals(rows) {
    return [...new Set(rows.map(({ queue }) => queue))].flatMap((queue) => {
        const kinds = rows.filter((row) => row.queue === queue);
        if (kinds.length === 1) return kinds;
        const sum = (valueOf) => kinds.reduce((value, row) => value + valueOf(row), 0);
        const runs = sum((row) => row.runs);
        return [{
            queue,
            kind: null,
            runs,
            failed: sum((row) => row.failed),
            mean_run_seconds: sum((row) => row.mean_run_seconds * row.runs) / runs,
            max_run_seconds: Math.max(...kinds.map((row) => row.max_run_seconds)),
        }, ...kinds];
    });
}

function runStatsTable({ run_stats: all, error }, activity, info) {
    if (error) return h('p.note', `Run times are unavailable: ${error.message}`);
    const rows = withQueueTotals(all);
    if (rows.length === 0) {
        return activity.minutes.slice(1).some(({ succeeded }) => succeeded > 0) &&
            h('p.note', 'Run times come from ', h('a', { href: url('history') }, 'the history'),
                ', which has no run of this period.');
    }
    const kindName = (row) => {
        if (row.kind === null) return h('b', 'all kinds');
        return kindChartsLink(row.kind, row.queue || null);
    };
    const failureRate = ({ queue, runs, failed }) => {
        if (failed === 0) return h('span.muted', '0%');
        const percent = (100 * failed) / runs;
        return h('a.error-text', { href: url('errors', { queue: queue || null }) },
            percent < 0.1 ? '< 0.1%' : `${number(percent)}%`);
    };
    const numbers = (title, cell) => ({ title, kind: 'number', cell });
    return [
        h('h2', 'Runs in this period'),
        table('Runs', rows, ({ queue, kind }) => JSON.stringify([queue, kind]), [
            { title: 'Queue', kind: 'lead', cell: ({ queue }) => queueLink(queue, info) },
            { title: 'Kind', cell: kindName },
            numbers('Runs', (row) => number(row.runs)),
            numbers('Failed', (row) => number(row.failed)),
            numbers('Failure rate', failureRate),
            numbers('Mean run time', (row) => elapsed(row.mean_run_seconds)),
            numbers('Longest run', (row) => elapsed(row.max_run_seconds)),
        ]),
    ];
}

function queueTable(stats, queues, info) {
    return table('Queues', queues, ({ queue }) => queue, [
        { title: 'Queue', kind: 'lead', cell: ({ queue }) => queueLink(queue, info) },
        info.has_control_tables && { title: 'Status', cell: status },
        ...countColumns(info),
        info.has_control_tables && {
            title: 'Workers',
            kind: 'number',
            cell: ({ workers }) => number(workers ?? 0),
        },
        info.has_control_tables && info.has_queues && !info.read_only && !stats.paused && {
            title: 'Actions',
            kind: 'row-actions',
            cell: ({ queue, paused }) => pauseButton(info, queue, paused),
        },
    ]);
}

export function render({ stats, activity, limits, runs }, { query, info }) {
    const queue = query.get('queue');
    const queues = stats.queues.filter((one) => queue === null || one.queue === queue);
    const periodTabs = tabs('Period', periods.map(([label, minutes]) => ({
        label,
        href: url('./', { queue, minutes: minutes === defaultMinutes ? null : minutes }),
        current: minutes === minutesOf(query),
    })));
    return [
        pageHeader(
            queue === null ? 'Queues' : h('span.name', `Queue ${queueName(queue, info)}`),
            activity && periodTabs,
            addLimitButton(info, queue),
            queue === null
                ? pauseButton(info, null, stats.paused)
                : h('a.button', { href: url('./') }, 'All queues')),
        stats.paused && notice('warning', 'The whole table is paused. No worker starts a job.'),
        tiles(queues, queue, info),
        activity
            ? activityCharts(activity.minutes, info)
            : needsControlTables('Charts, workers and pausing'),
        queues.length > 0
            ? queueTable(stats, queues, info)
            : emptyState('No jobs yet', 'Add one with ', h('code', "rowq push 'hello'"),
                ' and run it with ', h('code', 'rowq work --exec cat'), '.'),
        stats.more_queues && h('p.note', 'The table has more queues than are listed and counted.'),
        kindTable(kindsOf(queues), info),
        inexactNote(queues),
        runs && [runStatsTable(runs, activity, info), truncationNote(runs)],
        limitTable(limits.filter((limit) => queue === null || limit.queue === queue), info),
    ];
}
