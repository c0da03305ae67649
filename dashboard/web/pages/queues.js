// The front page: the doctor's verdict and a row for each queue. If it shows only one queue, such as
// the one that `queue` names, it adds that queue's kinds, run times and limits.
import { pauseButton } from '../actions.js';
import { url } from '../api.js';
import { activityCharts } from '../charts.js';
import {
    badge, count, emptyState, inexactNote, kindChartsLink, needsControlTables, none, notice,
    pageHeader, queueLink, queueName, table, tabs,
} from '../components.js';
import { h } from '../dom.js';
import { duration, elapsed, number, total } from '../format.js';
import { addLimitButton, limitSummary, limitTable } from '../limits.js';
import { newPauseButton } from '../pauses.js';
import { truncationNote } from '../runs.js';
import { expireVerdict, requestVerdict, verdictCard } from '../verdict.js';

const periods = [['15 min', 15], ['1 h', 60], ['6 h', 360], ['24 h', 1440]];
const defaultMinutes = 60;

const minutesOf = (query) => Number(query.get('minutes') ?? defaultMinutes);

// The figures that have had a value since the page opened, with the `queue` of their view. They stay,
// or the columns of a busy table would come and go with each refresh.
const seenFigures = new Set();

export function open() {
    seenFigures.clear();
}

export const reset = expireVerdict;

/** Returns the states that get a tile and a column, and whether the oldest due job's age does. */
function shownFigures(queues, queue, info) {
    const isShown = (name) => {
        const key = JSON.stringify([queue, name]);
        if (queues.some((row) => row[name] > 0)) seenFigures.add(key);
        return seenFigures.has(key);
    };
    const states = statesOf(info).filter(([state]) => isShown(state));
    return { states, hasAge: isShown('oldest_due_seconds'), hasHeld: isShown('held') };
}

// The counts omit a queue that has neither jobs nor workers, but it may have a limit.
function shownQueues(stats, limits, name, info) {
    const counted = new Set(stats.queues.map(({ queue }) => queue));
    const zeros = Object.fromEntries(statesOf(info).map(([state]) => [state, 0]));
    const onlyLimited = [...new Set(limits.map(({ queue }) => queue))]
        .filter((queue) => !counted.has(queue))
        .map((queue) => ({ ...zeros, queue, paused: stats.paused, workers: 0 }));
    return [...stats.queues, ...onlyLimited].filter(({ queue }) => (name ?? queue) === queue);
}

export async function load({ get, query, info }) {
    const period = { queue: query.get('queue'), minutes: minutesOf(query) };
    const [stats, activity, limitList] = await Promise.all([
        get('queues'),
        info.has_control_tables && get('activity', period),
        // The user may lack privileges on the limits, which must not hide the queues.
        info.has_control_tables && get('limits').catch(() => null),
    ]);
    const limits = (limitList?.limits ?? []).filter((limit) => !('partition_key' in limit));
    const queues = shownQueues(stats, limits, period.queue, info);
    const isDetailed = period.queue !== null || queues.length <= 1;
    const runs = isDetailed && info.has_control_tables &&
        await get('run-stats', period).catch((error) => ({ error }));
    if (period.queue === null) requestVerdict();
    return { stats, queues, isDetailed, activity, runs, limits };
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

function tiles(queues, queue, { states, hasAge, hasHeld }) {
    const ages = queues.flatMap((one) => one.oldest_due_seconds ?? []);
    const tile = (title, tone, href, value) =>
        h('a.card.tile', { href, 'data-tone': tone, 'data-key': title },
            h('span.dot', title), h('strong', value));
    return (states.length > 0 || hasHeld) && h('div.tiles', { 'data-key': 'tiles' },
        states.map(([state, title]) =>
            tile(title, state,
                state === 'dead' ? url('errors', { state, queue }) : jobsUrl(state, queue),
                count(total(queues, state)))),
        hasHeld && tile('Held', 'neutral', url('keys', { queue }), count(total(queues, 'held'))),
        hasAge && tile('Oldest due', 'neutral', jobsUrl('due', queue),
            ages.length > 0 ? duration(Math.max(...ages)) : none()));
}

function status(queue) {
    if (queue.paused) return badge('paused', 'warning');
    if (queue.workers === 0) return badge('no worker', queue.due > 0 ? 'bad' : 'neutral');
    return queue.running > 0 || queue.due > 0 ? badge('active', 'good') : badge('idle', 'neutral');
}

// Each row is a queue, or a kind with its queue.
const rowUrl = (state, row, info) => jobsUrl(state, info.has_queues ? row.queue : null, row.kind);

const countColumns = ({ states, hasAge }, info) => [
    ...states.map(([state, title]) => ({
        title,
        kind: 'number',
        cell: (row) => row[state] > 0
            ? h('a.plain', { href: rowUrl(state, row, info) }, count(total([row], state)))
            : count(total([row], state)),
    })),
    hasAge && {
        title: 'Oldest due',
        kind: 'number',
        cell: ({ oldest_due_seconds: age }) => (age === undefined ? none() : duration(age)),
    },
];

/** The counts of each kind in each of these queues. */
export const kindsOf = (queues) =>
    queues.flatMap(({ queue, kinds = [] }) => kinds.map((counts) => ({ ...counts, queue })));

const kindTable = (kinds, figures, info) =>
    table('Kinds', kinds, ({ queue, kind }) => JSON.stringify([queue, kind]), [
        {
            title: 'Kind',
            kind: 'lead',
            cell: (row) => h('a.name', { href: rowUrl(null, row, info) }, row.kind),
        },
        ...countColumns(figures, info),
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
            { title: 'Kind', kind: 'lead', cell: kindName },
            rows.some(({ queue }) => queue !== rows[0].queue) &&
                { title: 'Queue', cell: ({ queue }) => queueLink(queue, info) },
            numbers('Runs', (row) => number(row.runs)),
            numbers('Failed', (row) => number(row.failed)),
            numbers('Failure rate', failureRate),
            numbers('Mean run time', (row) => elapsed(row.mean_run_seconds)),
            numbers('Longest run', (row) => elapsed(row.max_run_seconds)),
        ]),
    ];
}

function queueTable(stats, queues, figures, limits, info) {
    const limitsOf = ({ queue }) => limits.filter((limit) => limit.queue === queue);
    return table('Queues', queues, ({ queue }) => queue, [
        { title: 'Queue', kind: 'lead', cell: ({ queue }) => queueLink(queue, info) },
        info.has_control_tables && { title: 'Status', kind: 'status', cell: status },
        ...countColumns(figures, info),
        figures.hasHeld && {
            title: 'Held',
            kind: 'number',
            cell: (row) => (row.held > 0
                ? h('a.plain', { href: url('keys', { queue: row.queue || null }) }, count(total([row], 'held')))
                : none()),
        },
        info.has_control_tables && {
            title: 'Workers',
            kind: 'number',
            cell: ({ workers }) => number(workers ?? 0),
        },
        queues.some((row) => limitsOf(row).length > 0) &&
            { title: 'Limit', cell: (row) => limitSummary(limitsOf(row)) },
        info.has_control_tables && info.has_queues && !info.read_only && !stats.paused && {
            title: 'Actions',
            kind: 'row-actions',
            cell: ({ queue, paused }) => pauseButton(info, queue, paused),
        },
    ]);
}

export function render({ stats, queues, isDetailed, activity, limits, runs }, { query, info }) {
    const queue = query.get('queue');
    const figures = shownFigures(queues, queue, info);
    const kinds = kindsOf(queues);
    const ownLimits = limits.filter((limit) => (queue ?? limit.queue) === limit.queue);
    const periodTabs = tabs('Period', periods.map(([label, minutes]) => ({
        label,
        href: url('./', { queue, minutes: minutes === defaultMinutes ? null : minutes }),
        current: minutes === minutesOf(query),
    })));
    return [
        pageHeader(
            queue === null ? 'Queues' : h('span.name', `Queue ${queueName(queue, info)}`),
            addLimitButton(info, queue),
            queue !== null && newPauseButton(info, queue),
            queue === null
                ? pauseButton(info, null, stats.paused)
                : h('a.button', { href: url('./') }, 'All queues')),
        queue === null && verdictCard(queues, info),
        stats.paused && notice('warning', 'The whole table is paused. No worker starts a job.'),
        tiles(queues, queue, figures),
        queues.length > 0
            ? queueTable(stats, queues, figures, limits, info)
            : emptyState('No jobs yet', 'Add one with ', h('code', "rowq push 'hello'"),
                ' and run it with ', h('code', 'rowq work --exec cat'), '.'),
        stats.more_queues && h('p.note', 'The table has more queues than are listed and counted.'),
        isDetailed && [
            kinds.length > 0 && [h('h2', 'Kinds'), kindTable(kinds, figures, info)],
            ownLimits.length > 0 && [h('h2', 'Limits'), limitTable(ownLimits, info)],
        ],
        inexactNote(queues),
        activity
            ? [h('div.page-header', { 'data-key': 'activity' }, h('h2', 'Activity'), periodTabs),
                activityCharts(activity.minutes, info)]
            : needsControlTables('Charts, workers and pausing'),
        runs && [runStatsTable(runs, activity, info), truncationNote(runs)],
    ];
}
