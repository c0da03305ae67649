// Dead and retrying jobs, grouped by the cause of their last failure.
import { bulkButton } from '../actions.js';
import { url } from '../api.js';
import {
    count, emptyState, jobLink, kindLink, none, pageHeader, queueLink, queueSelect, redactionNote,
    table, tabs, time,
} from '../components.js';
import { h } from '../dom.js';
import { total } from '../format.js';
import { navigate } from '../navigation.js';

const states = [['dead', 'Dead'], ['retrying', 'Retrying']];

const filterOf = (query) => ({ state: query.get('state') || null, queue: query.get('queue') });

// The groups that the page has shown since the user last did something, by fingerprint. Live traffic
// must not move a row under the pointer, so new groups come last, and empty ones stay.
const shown = new Map();

export const reset = () => shown.clear();

function inShownOrder(groups) {
    for (const [key, group] of shown) shown.set(key, { ...group, dead: 0, retrying: 0 });
    for (const group of groups) shown.set(group.fingerprint, group);
    return [...shown.values()];
}

export async function load({ get, query, isCurrent }) {
    const [errors, { queues }] = await Promise.all([get('errors', filterOf(query)), get('queues')]);
    return isCurrent() && { ...errors, error_groups: inShownOrder(errors.error_groups), queues };
}

function groupTable(groups, filter, info) {
    // A filter with a state lets the database use an index.
    const onlyState = ({ dead, retrying }) => (dead && retrying ? null : dead ? 'dead' : 'retrying');
    const jobsOf = (group, state = onlyState(group)) =>
        ({ ...filter, state, fingerprint: group.fingerprint });
    const nameOf = ({ summary }) => summary || 'No error was recorded';
    const action = (group, operation, verb, state) =>
        bulkButton(info, operation, jobsOf(group, state), `${verb}…`,
            `${verb} the jobs that failed with ${nameOf(group).slice(0, 200)}`,
            { error: nameOf(group) });
    const description = (group) => [
        h('a.mono.clamp', { href: url('jobs', jobsOf(group)) }, nameOf(group)),
        h('div.links.note',
            group.kind && h('span', 'kind ', kindLink(group.kind)),
            group.queues.map((name) => h('span', 'queue ', queueLink(name, info))),
            group.example && h('span', 'latest job ', jobLink(group.example))),
    ];
    const countColumn = ([state, title]) => (filter.state ?? state) === state && {
        title,
        kind: 'number',
        cell: (group) => (group[state] > 0 ? h('b', count(total([group], state))) : none()),
    };
    const timeColumn = (title, field) =>
        ({ title, cell: (group) => (group[field] ? time(group[field]) : none()) });
    return table('Error groups', groups, (group) => group.fingerprint, [
        { title: 'Error', kind: 'lead wide', cell: description },
        ...states.map(countColumn),
        timeColumn('First seen', 'first_seen'),
        timeColumn('Last seen', 'last_seen'),
        !info.read_only && {
            title: 'Actions',
            kind: 'row-actions',
            cell: (group) => [
                group.retrying > 0 && action(group, 'retry', 'Retry', 'retrying'),
                group.dead > 0 && action(group, 'redrive', 'Redrive', 'dead'),
                group.dead + group.retrying > 0 && action(group, 'delete', 'Delete'),
            ],
        },
    ]);
}

export function render({ error_groups: groups, more, queues }, { query, info }) {
    const filter = filterOf(query);
    const withFilter = (change) => url('errors', { ...filter, ...change });
    return [
        pageHeader('Errors',
            tabs('State', [[null, 'All'], ...states].map(([state, label]) =>
                ({ label, href: withFilter({ state }), current: state === filter.state }))),
            queueSelect(info, queues, filter.queue, (queue) => navigate(withFilter({ queue }))),
            groups.some(({ dead }) => dead > 0) &&
                bulkButton(info, 'redrive', { ...filter, state: 'dead' }, 'Redrive all…')),
        groups.length > 0
            ? groupTable(groups, filter, info)
            : emptyState(`No ${filter.state ?? 'dead or retrying'} jobs`,
                'Jobs appear here when they fail.'),
        more && h('p.note', 'These are the newest groups. ', h('code', 'rowq errors'), ' lists more.'),
        groups.some(({ accuracy }) => accuracy) &&
            h('p.note', 'The groups come from a sample of the jobs, and + means at least. ',
                'An action covers all jobs of its group.'),
        !info.has_dead_state &&
            h('p.note', 'This table has no dead state. If its workers move failed jobs to a dead letter, ',
                'those are ordinary jobs of that queue or table.'),
        redactionNote(info),
    ];
}
