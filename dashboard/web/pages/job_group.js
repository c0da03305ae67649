// One job group: its progress, its callbacks and some of its members.
import { cancelGroupButton } from '../actions.js';
import { nullIf, url } from '../api.js';
import { card, emptyState, pageHeader, stateBadge } from '../components.js';
import { h } from '../dom.js';
import { number } from '../format.js';
import { graphCard, groupCounts, groupProgress } from '../workflow.js';

export const load = ({ get, query }) =>
    get('job-group', { name: query.get('name') ?? '' }).catch(nullIf('not_found'));

export function render(group, { query, info }) {
    const title = h('span.name', `Job group ${query.get('name') ?? ''}`);
    if (!group) {
        return [
            pageHeader(title),
            emptyState('There is no such group', 'A group expires a day after it is complete. ',
                h('a', { href: url('job-groups') }, 'List all job groups')),
        ];
    }
    const tile = ([name, label]) =>
        h('div.card.tile', { 'data-tone': name },
            h('span.dot', label), h('strong', number(group[name])));
    return [
        pageHeader([title, stateBadge(group.state)], cancelGroupButton(info, group)),
        h('div.tiles', groupCounts.map(tile)),
        card('Progress', groupProgress(group),
            group.state === 'open' &&
                h('p.note', 'It completes only after ', h('code', 'rowq job-group close'), '.')),
        graphCard(group),
    ];
}
