// Elements that several pages use.
import { url } from './api.js';
import { h } from './dom.js';
import { countText, relativeTime } from './format.js';

/** On a phone, a table leaves out the cells that have only this. */
export const none = (title) => h('span.muted.none', { title }, '–');

/** `tone` is a job state, or 'good', 'warning', 'bad' or 'neutral'. */
export const badge = (text, tone) => h('span.badge', { 'data-tone': tone }, text);

export const stateBadge = (state) => badge(state.replace('_', ' '), state);

export const time = (text) => h('span.nowrap', { title: text }, relativeTime(text));

export const jobLink = (id) =>
    id === null ? h('span.muted', 'undecodable id') : h('a.id', { href: url('job', { id }) }, id);

/** A table without a queue column is one queue, which goes by the table's name. */
export const queueName = (name, info) => name || (info.has_queues ? '(unnamed)' : info.table);

export const queueLink = (queue, info) =>
    h('a.name', { href: url('./', { queue: info.has_queues ? queue : null }) },
        queueName(queue, info));

/** Shows a result of total(), and a dash for no jobs. */
export function count(value) {
    if (!value?.value) return none(value?.accuracy && 'None among the jobs that were counted');
    const title = { at_least: 'At least this many', estimate: 'An estimate' }[value.accuracy];
    return h('span', { title }, countText(value));
}

/** Explains the marks of inexact counts, if any of the API objects has one. */
export const inexactNote = (objects) =>
    objects.some((object) => object.accuracy) &&
    h('p.note', 'Large counts are inexact: + means at least, and ~ marks an estimate. ',
        'A few jobs among very many may go uncounted. ',
        h('code', 'rowq stats --exact'), ' counts every row.');

export const redactionNote = (info) =>
    info?.redacts && h('p.note', 'This dashboard redacts payload fields',
        info.hides_errors && ', and the messages that could quote them', '. The ',
        h('code', 'rowq'), ' command shows everything.');

export const pageHeader = (title, ...actions) =>
    h('div.page-header', { 'data-key': 'header' }, h('h1', title), h('div.actions', actions));

export const card = (title, ...content) =>
    h('section.card.padded', { 'data-key': title }, h('h2', title), content);

export const emptyState = (title, ...text) =>
    h('div.card.empty', { 'data-key': title }, h('h2', title), h('p', text));

export const needsControlTables = (what) =>
    emptyState(`${what} need the control tables`, 'Create them with ', h('code', 'rowq migrate'),
        '. It does not change the job table.');

export const notice = (tone, ...content) =>
    h('div.notice', { 'data-tone': tone, 'data-key': tone }, content);

/** `kind` is 'primary', 'danger' or undefined. */
export const button = (label, onclick, { kind, name } = {}) =>
    h('button', { type: 'button', class: kind, 'aria-label': name, onclick }, label);

/** Links of which one is current. Each choice is {label, href, current}, and may have `onclick`. */
export const tabs = (name, choices) =>
    h('nav.tabs', { 'aria-label': name },
        choices.map(({ label, href, current, onclick }) =>
            h('a', { href, onclick, 'aria-current': current && 'true', 'data-key': href }, label)));

/** A list of [name, value] pairs. Pairs without a value are left out. */
export const facts = (pairs) =>
    h('dl.facts', pairs
        .filter(([, value]) => value !== undefined && value !== false)
        .map(([name, value]) => [h('dt', name), h('dd', value)]));

export const evidence = (list) =>
    list.length > 0 && facts(list.map(({ name, value }) => [name, h('span.mono', value)]));

/** Preformatted text. It can take the focus, so that the keyboard can scroll it. */
export const textBlock = (...content) => h('pre', { tabindex: 0 }, content);

/**
 * Each column is {title, cell(row), kind}, or false to leave it out. `kind` is a CSS class. On a
 * phone, each row becomes a block in which the cells carry their titles.
 */
export function table(name, rows, keyOf, allColumns) {
    const columns = allColumns.filter(Boolean);
    const head = ({ title, kind }) =>
        h('th', { scope: 'col', class: kind },
            kind === 'row-actions' ? h('span.visually-hidden', title) : title);
    const cells = (row) =>
        columns.map(({ title, cell, kind }) =>
            h('td', { class: kind, 'data-label': title }, cell(row)));
    return h('div.card.table', { 'data-key': name },
        h('table', { 'aria-label': name },
            h('thead', h('tr', columns.map(head))),
            h('tbody', rows.map((row) => h('tr', { 'data-key': keyOf(row) }, cells(row))))));
}

/** Calls `onchoose` with one of the names, or with null for all. */
export function nameSelect(label, known, selected, onchoose, textOf) {
    const names = [...new Set([...known, selected ?? []].flat())];
    const onchange = ({ target }) => onchoose(names[target.selectedIndex - 1] ?? null);
    const key = JSON.stringify([label, selected]);
    return h('select', { 'aria-label': label, 'data-key': key, onchange },
        h('option', `All ${label.toLowerCase()}s`),
        names.map((name) =>
            h('option', { 'data-key': `=${name}`, selected: name === selected }, textOf(name))));
}

export const queueSelect = (info, queues, selected, onchoose) =>
    info.has_queues && nameSelect('Queue', queues.map(({ queue }) => queue), selected, onchoose,
        (name) => queueName(name, info));

/** Leads to the jobs of a partition key. A dashboard that redacts cannot filter by one. */
export const keyLink = (key, queue, info) =>
    (info.redacts ? h('span.muted', key) : h('a.name', { href: url('jobs', { queue, partition_key: key }) }, key));

export const kindLink = (kind) => h('a.name', { href: url('jobs', { kind }) }, kind);

/** Leads to the charts of a kind, or of the jobs without one. */
export const kindChartsLink = (kind, queue = null) =>
    h('a.name', { href: url('kind', { kind, queue }) }, kind || '(no kind)');
