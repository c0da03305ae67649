// The overview of all queues, or of the one that `queue` names.
import { pauseButton } from '../actions.js';
import { url } from '../api.js';
import { activityCharts } from '../charts.js';
import {
    badge, count, emptyState, inexactNote, needsControlTables, none, notice, pageHeader, queueLink,
    queueName, table, tabs,
} from '../components.js';
import { h } from '../dom.js';
import { duration, number, total } from '../format.js';
import { addLimitButton, limitTable } from '../limits.js';

const periods = [['15 min', 15], ['1 h', 60], ['6 h', 360], ['24 h', 1440]];
const defaultMinutes = 60;

const minutesOf = (query) => Number(query.get('minutes') ?? defaultMinutes);

export async function load({ get, query, info }) {
    const [stats, activity, limits] = await Promise.all([
        get('queues'),
        info.has_control_tables &&
            get('activity', { queue: query.get('queue'), minutes: minutesOf(query) }),
        // The user may lack privileges on the limits, which must not hide the queues.
        info.has_control_tables && get('limits').catch(() => null),
    ]);
    return { stats, activity, limits: limits?.limits ?? [] };
}

/** The states in which this table can have jobs, as [state, title]. */
export const statesOf = (info) => [
    ['due', 'Due'],
    ['running', 'Running'],
    info.has_unique_keys && ['deferred', 'Deferred'],
    ['scheduled', 'Scheduled'],
    ['retrying', 'Retrying'],
    (info.has_dead_state || info.dead_letter) && ['dead', 'Dead'],
    info.has_dead_state && info.records_errors && ['cancelled', 'Cancelled'],
    info.keeps_done_jobs && ['done', 'Done'],
].filter(Boolean);

const jobsUrl = (state, queue, kind = null) => url('jobs', { state, queue, kind });

function tiles(queues, queue, info) {
    const ages = queues.flatMap((one) => one.oldest_due_seconds ?? []);
    const tile = (title, tone, href, value) =>
        h('a.card.tile', { href, 'data-tone': tone }, h('span.dot', title), h('strong', value));
    return h('div.tiles', { 'data-key': 'tiles' },
        statesOf(info).map(([state, title]) =>
            tile(title, state, state === 'dead' ? url('dead', { queue }) : jobsUrl(state, queue),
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

export function render({ stats, activity, limits }, { query, info }) {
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
                : h('a.button', { href: './' }, 'All queues')),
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
        limitTable(limits.filter((limit) => queue === null || limit.queue === queue), info),
    ];
}
