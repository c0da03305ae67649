// The list of jobs, with filters, paging and bulk actions.
import { bulkButton, queuedStates } from '../actions.js';
import { url } from '../api.js';
import {
    count, emptyState, inexactNote, jobLink, keyLink, kindLink, nameSelect, none, notice,
    pageHeader, queueLink, queueSelect, redactionNote, stateBadge, table, tabs, time,
} from '../components.js';
import { h } from '../dom.js';
import { total } from '../format.js';
import { navigate } from '../navigation.js';
import { chartsButton } from '../runs.js';
import { fullPage, pager, stoppedSearch } from '../search.js';
import { jobCheckBox, selectionBar } from '../selection.js';
import { kindsOf, statesOf } from './queues.js';

// An empty queue name is a condition too.
const filterOf = (query) => ({
    state: query.get('state') || null,
    queue: query.get('queue'),
    kind: query.get('kind') || null,
    partition_key: query.get('partition_key'),
    search: query.get('search') || null,
    fingerprint: query.get('fingerprint') || null,
});

export async function load(context) {
    const [page, stats] = await Promise.all([
        fullPage(context, 'jobs', 'jobs', filterOf(context.query)),
        context.get('queues'),
    ]);
    return { page, stats };
}

function filterBar(filter, stats, queues, info) {
    const withFilter = (change) => url('jobs', { ...filter, ...change });
    const kinds = kindsOf(queues);
    const counted = filter.kind ? kinds.filter(({ kind }) => kind === filter.kind) : queues;
    const hasCounts = [filter.search, filter.fingerprint, filter.partition_key].every((one) => one === null) &&
        counted.length > 0;
    const tabCount = (state) => {
        const sum = state && hasCounts && total(counted, state);
        return sum?.value > 0 && h('span.tab-count', count(sum));
    };
    const onsubmit = (event) => {
        event.preventDefault();
        navigate(withFilter({ search: new FormData(event.target).get('search').trim() || null }));
    };
    const search = h('input', {
        type: 'search',
        name: 'search',
        value: filter.search,
        placeholder: 'Search payloads and errors',
        'aria-label': 'Search payloads and errors',
        'data-key': filter.search,
    });
    return h('div.filters', { 'data-key': 'filters' },
        tabs('State', [[null, 'All'], ...statesOf(info)].map(([state, title]) => ({
            label: [title, tabCount(state)],
            href: withFilter({ state }),
            current: state === filter.state,
        }))),
        queueSelect(info, stats.queues, filter.queue, (queue) => navigate(withFilter({ queue }))),
        (kinds.length > 0 || filter.kind) &&
            nameSelect('Kind', kinds.map(({ kind }) => kind).sort(), filter.kind,
                (kind) => navigate(withFilter({ kind })), String),
        !info.redacts && h('form', { role: 'search', 'aria-label': 'Jobs', onsubmit },
            search, h('button', 'Search')));
}

function bulkButtons(filter, info) {
    const bulk = (operation, label) => bulkButton(info, operation, filter, label);
    return [
        filter.state === 'scheduled' && bulk('run', 'Run all early…'),
        filter.state === 'retrying' && bulk('retry', 'Retry all now…'),
        ['dead', 'cancelled', 'expired'].includes(filter.state) && bulk('redrive', 'Redrive all…'),
        queuedStates.includes(filter.state) && bulk('cancel', 'Cancel all…'),
        ['dead', 'cancelled', 'expired', 'done'].includes(filter.state) && bulk('delete', 'Delete all…'),
    ];
}

const summary = (job) => [
    job.payload === undefined
        ? none()
        : h('div.mono.one-line', job.payload, job.payload_truncated && '…'),
    job.error_summary && h('div.error-text.one-line', job.error_summary),
];

const jobTable = (jobs, info) =>
    table('Jobs', jobs, (job) => job.id, [
        {
            title: 'Id',
            kind: 'lead',
            cell: (job) => h('div.selectable', jobCheckBox(job, info), jobLink(job.id)),
        },
        { title: 'State', kind: 'status', cell: (job) => stateBadge(job.state) },
        info.has_queues && { title: 'Queue', cell: (job) => queueLink(job.queue, info) },
        jobs.some((job) => job.kind) && {
            title: 'Kind',
            cell: (job) => (job.kind ? kindLink(job.kind) : none()),
        },
        jobs.some((job) => 'partition_key' in job) && {
            title: 'Key',
            cell: (job) => ('partition_key' in job ? keyLink(job.partition_key, null, info) : none()),
        },
        { title: 'Attempt', kind: 'number', cell: (job) => job.attempt ?? none() },
        jobs.some((job) => job.due_at) && {
            title: 'Due',
            cell: (job) => (job.due_at ? time(job.due_at) : none()),
        },
        jobs.some((job) => job.failed_at) && {
            title: jobs.every((job) => !job.failed_at || job.state === 'dead') ? 'Died' : 'Ended',
            cell: (job) => (job.failed_at ? time(job.failed_at) : none()),
        },
        { title: 'Payload and last error', kind: 'wide', cell: summary },
    ]);

function noJobs(filter, page, query, info) {
    if (page.next_cursor) return stoppedSearch();
    if (query.has('cursor')) return emptyState('No more jobs', 'This is the end of the list.');
    const { queue, kind, search } = filter;
    const finished = info.has_control_tables && [' Finished jobs are in ',
        h('a', { href: url('history', { queue, kind, search }) }, 'the history'), '.'];
    if (Object.values(filter).every((value) => value === null)) {
        return emptyState('No jobs', 'Add one with ', h('code', "rowq push 'hello'"), '.', finished);
    }
    return emptyState('No job matches',
        h('a', { href: url('jobs') }, 'Clear the filters'), '.', finished);
}

const filterNotice = (filter, name, title) => filter[name] !== null &&
    h('div', { 'data-key': name }, notice('neutral',
        h('span.clamp', `${title} `, h('span.mono', filter[name])),
        h('a.nowrap', { href: url('jobs', { ...filter, [name]: null }) }, 'Remove filter')));

export function render({ page, stats }, { query, info }) {
    const filter = filterOf(query);
    const queues = stats.queues.filter(({ queue }) => (filter.queue ?? queue) === queue);
    return [
        pageHeader('Jobs', chartsButton(filter, info),
            page.jobs.length > 0 && bulkButtons(filter, info)),
        filterBar(filter, stats, queues, info),
        filterNotice(filter, 'fingerprint', 'Error group'),
        filterNotice(filter, 'partition_key', 'Partition key'),
        selectionBar(page.jobs, info),
        page.jobs.length > 0 ? jobTable(page.jobs, info) : noJobs(filter, page, query, info),
        pager('jobs', filter, page, query, page.jobs.length, 'job'),
        inexactNote(queues),
        redactionNote(info),
    ];
}
