// Dead jobs, grouped by their last error.
import { bulkButton } from '../actions.js';
import { url } from '../api.js';
import {
    count, emptyState, inexactNote, jobLink, none, pageHeader, queueLink, queueSelect, table,
} from '../components.js';
import { h } from '../dom.js';
import { total } from '../format.js';
import { navigate } from '../navigation.js';

const canDie = (info) => info.has_dead_state || Boolean(info.dead_letter);

export async function load({ get, query, info }) {
    if (!canDie(info)) return {};
    const [{ groups }, { queues }] = await Promise.all([
        get('errors', { queue: query.get('queue') }),
        get('queues'),
    ]);
    return { groups, queues };
}

// An error that is too long for a URL is searched for by its beginning.
function jobsUrl(filter) {
    const fits = url('jobs', filter).length <= 6000;
    const search = [...filter.error].slice(0, 200).join('');
    return url('jobs', fits ? filter : { ...filter, error: null, search });
}

function groupTable(groups, queue, info) {
    const filterOf = ({ error }) => ({ state: 'dead', queue, error });
    const nameOf = ({ error }) => error || 'No error was recorded';
    const action = (group, operation, verb) =>
        bulkButton(info, operation, filterOf(group), `${verb}…`,
            `${verb} the jobs that failed with ${nameOf(group).slice(0, 200)}`);
    return table('Dead jobs by error', groups, (group) => group.error, [
        {
            title: 'Last error',
            kind: 'lead wide',
            cell: (group) => h('a.mono.clamp', { href: jobsUrl(filterOf(group)) }, nameOf(group)),
        },
        { title: 'Jobs', kind: 'number', cell: (group) => h('b', count(total([group], 'count'))) },
        info.has_queues && {
            title: 'Queues',
            cell: (group) => h('div.links', group.queues.map((name) => queueLink(name, info))),
        },
        { title: 'Example', cell: ({ example }) => (example ? jobLink(example) : none()) },
        !info.read_only && {
            title: 'Actions',
            kind: 'row-actions',
            cell: (group) =>
                [action(group, 'redrive', 'Redrive'), action(group, 'delete', 'Delete')],
        },
    ]);
}

export function render({ groups, queues }, { query, info }) {
    if (!canDie(info)) {
        return [
            pageHeader('Dead jobs'),
            emptyState('This table has no dead state',
                'If its workers move failed jobs elsewhere, ',
                'start the dashboard with the same ', h('code', '--dead-letter'), '.'),
        ];
    }
    const queue = query.get('queue');
    return [
        pageHeader('Dead jobs',
            queueSelect(info, queues, queue, (name) => navigate(url('dead', { queue: name }))),
            groups.length > 0 &&
                bulkButton(info, 'redrive', { state: 'dead', queue }, 'Redrive all…')),
        groups.length > 0
            ? groupTable(groups, queue, info)
            : emptyState('No dead jobs', 'Jobs appear here when they use up their attempts.'),
        inexactNote(groups),
    ];
}
