// The server pauses a long search, so that no request holds a connection for long. This module asks
// again until the page is full, and shows the progress meanwhile.
import { url } from './api.js';
import { button, emptyState, notice } from './components.js';
import { h, patchChildren } from './dom.js';
import { localTime, plural } from './format.js';

const pageSize = 25;

/** Without an argument, removes the progress. */
export const showProgress = (content) =>
    patchChildren(document.getElementById('progress'), h('div', content));

/** Returns a response whose list `name` is a full page, unless the list ends or the user stops. */
export async function fullPage(context, path, name, filter) {
    const found = [];
    let cursor = context.query.get('cursor');
    let rows = 0;
    let isStopped = false;
    let isLong = false;
    let hasCutPayloads = false;
    for (;;) {
        const page = await context.get(path, { ...filter, cursor, limit: pageSize - found.length });
        found.push(...page[name]);
        hasCutPayloads ||= page.searched_cut_payloads === true;
        cursor = page.next_cursor;
        if (!cursor || found.length === pageSize || isStopped || !context.isCurrent()) {
            return { ...page, [name]: found, isLong, hasCutPayloads };
        }
        // A page is also short if some of its jobs have just finished.
        if (!page.searched_rows && !page.searched_to) continue;
        isLong = true;
        context.stopPolling();
        rows += page.searched_rows ?? 0;
        const extent = rows > 0 ? plural(rows, 'job') : `back to ${localTime(page.searched_to)}`;
        showProgress(notice('neutral', h('span', `Searched ${extent}, and found ${found.length}…`),
            button('Stop', () => { isStopped = true; }, { kind: 'link' })));
    }
}

export const stoppedSearch = () =>
    emptyState('No match so far', 'The search was stopped. Go to the next page to continue it.');

/** `page` is a result of fullPage(), with `count` things that are called `noun`. */
export const pager = (path, filter, page, query, count, noun) =>
    h('nav.pager', { 'aria-label': 'Paging', 'data-key': 'pager' },
        h('span.muted', count > 0 && `${plural(count, noun)} on this page. `,
            page.isLong && 'This search took long, so it is not repeated by itself.'),
        query.has('cursor') && h('a.button', { href: url(path, filter) }, 'First page'),
        page.next_cursor && h('a.button',
            { href: url(path, { ...filter, cursor: page.next_cursor }), 'data-key': 'next' },
            'Next page'));
