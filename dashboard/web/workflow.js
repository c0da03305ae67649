// Draws a job's graph, steps, progress and result, and the progress of a job group.
import { url } from './api.js';
import { card, facts, stateBadge, textBlock, time } from './components.js';
import { h } from './dom.js';
import { number, percent } from './format.js';
import { prettyJson } from './json_text.js';

const box = { width: 196, height: 56 }; // in pixels
const gap = { x: 56, y: 10 };

// Puts each node to the right of all that it waits for. An edge that closes a cycle is ignored.
function columnsOf({ nodes, edges }) {
    const depths = [];
    const depthOf = (node) => {
        if (node in depths) return depths[node];
        depths[node] = -1;
        const sources = edges.filter(({ to }) => to === node);
        depths[node] = Math.max(0, ...sources.map(({ from }) => depthOf(from) + 1));
        return depths[node];
    };
    const lastFirst = [...nodes.keys()].sort((a, b) => depthOf(b) - depthOf(a));
    const columns = Array.from({ length: depthOf(lastFirst[0]) + 1 }, () => []);
    for (const node of lastFirst) {
        // Short edges cross fewer nodes, so each node moves up to its nearest waiter.
        const limits = edges.filter(({ from }) => from === node).map(({ to }) => depths[to] - 1);
        if (limits.length > 0) depths[node] = Math.max(depths[node], Math.min(...limits));
        columns[depths[node]].push(node);
    }
    return columns;
}

// Centres the columns, and sorts each by the height of its sources, so that few edges cross.
function layOut(graph) {
    const columns = columnsOf(graph);
    const rows = Math.max(...columns.map((column) => column.length));
    const places = [];
    const pull = (node) => {
        const sources = graph.edges.filter(({ from, to }) => to === node && places[from]);
        return sources.reduce((sum, { from }) => sum + places[from].y / sources.length, 0);
    };
    const byName = (a, b) =>
        graph.nodes[a].name.localeCompare(graph.nodes[b].name, 'en', { numeric: true });
    columns.forEach((column, at) => {
        column.sort((a, b) => pull(a) - pull(b) || byName(a, b)).forEach((node, row) => {
            const y = (row + Math.floor((rows - column.length) / 2)) * (box.height + gap.y);
            places[node] = { x: at * (box.width + gap.x), y };
        });
    });
    const width = columns.length * (box.width + gap.x) - gap.x;
    return { places, order: columns.flat(), width, height: rows * (box.height + gap.y) - gap.y };
}

// An edge that passes other nodes runs along the gap below its source's row.
function arrow(from, to, relation) {
    const bend = (x, y, toX, toY) => `C${(x + toX) / 2} ${y} ${(x + toX) / 2} ${toY} ${toX} ${toY}`;
    const [x, y, toY] = [from.x + box.width, from.y + box.height / 2, to.y + box.height / 2];
    const lane = from.y + box.height + gap.y / 2;
    const route = to.x - x === gap.x
        ? bend(x, y, to.x - 6, toY)
        : `${bend(x, y, x + gap.x / 2, lane)} H${to.x - gap.x / 2} ` +
            bend(to.x - gap.x / 2, lane, to.x - 6, toY);
    return [
        h('path.edge', { d: `M${x} ${y} ${route}`, 'data-relation': relation }),
        h('path.tip', { d: `M${to.x} ${toY} l-7 -4 v8 z` }),
    ];
}

const membersOf = ({ pending, done, failed }) => pending + done + failed;
const endedText = (group) => `${number(group.done + group.failed)} of ${number(membersOf(group))}`;

function nodeBox({ type, name, state, kind, job_group: group }, isCurrent) {
    const href = { job: url('job', { id: name }), job_group: url('job-group', { name }) }[type];
    const attributes = { href, title: name, 'data-tone': state, 'aria-current': isCurrent && 'true' };
    return h(href ? 'a.node' : 'div.node', attributes,
        h('div.one-line', h('span.muted', type.replace('_', ' ')), ' ', h('b.name', name)),
        h('div.one-line.note', stateBadge(state), ' ', group ? endedText(group) : kind));
}

export function graphCard({ graph }) {
    if (!graph || graph.edges.length === 0) return null;
    const { places, order, width, height } = layOut(graph);
    return card('Graph',
        h('div.graph', { tabindex: 0, role: 'group', 'aria-label': 'Related jobs, earliest first' },
            h('svg', { width, height },
                graph.edges.map(({ from, to, relation }) =>
                    arrow(places[from], places[to], relation)),
                order.map((at) =>
                    h('foreignObject', { ...places[at], ...box },
                        nodeBox(graph.nodes[at], at === 0))))),
        h('p.note', 'An arrow points to the job or group that waits. ',
            graph.edges.some(({ relation }) => relation === 'await') &&
                'It is dashed if the handler has asked for the wait. ',
            graph.truncated && 'Some related jobs are left out.'));
}

/** Scrolls a wide graph to the job or group that the page is about. */
export function centreGraph() {
    const node = document.querySelector('.node[aria-current]');
    if (!node) return;
    const { x, width } = node.getBoundingClientRect();
    node.closest('.graph').scrollBy(x + width / 2 - innerWidth / 2, 0);
}

const valueBlock = ({ value, value_truncated: isCut }) =>
    Boolean(value) &&
    [textBlock(prettyJson(value)), isCut && h('p.note', 'This is only the first 4 KiB.')];

export const resultCard = ({ result }) =>
    result && result.state !== 'pending' && card('Result',
        h('p.byline', stateBadge(result.state), result.ended_at && time(result.ended_at)),
        result.error && h('pre.error-text', { tabindex: 0 }, result.error),
        valueBlock(result));

export function stepsCard({ steps = [], more_steps: hasMore }, buttonFor = () => null) {
    const stepItem = (step) =>
        h('li', { 'data-tone': step.state },
            h('p.byline',
                h('strong.name', step.name),
                step.type !== 'step' && h('span', step.type),
                stateBadge(step.state),
                step.failed_attempts && h('span', `failed attempts: ${step.failed_attempts}`),
                step.state === 'pending' && step.deadline
                    ? h('span', step.type === 'sleep' ? 'ends ' : 'times out ', time(step.deadline))
                    : time(step.recorded_at),
                buttonFor(step)),
            step.value && h('details', h('summary.mono.one-line', step.value.slice(0, 80)),
                valueBlock(step)));
    return steps.length > 0 && card('Steps',
        hasMore && h('p.note', 'Earlier steps are left out.'), h('ul.steps', steps.map(stepItem)));
}

export const progressCard = ({ progress }) =>
    progress && card('Progress',
        h('div.meter', h('progress', { value: progress.fraction, 'aria-label': 'Progress' }),
            percent(progress.fraction)),
        progress.message !== '' && h('p.name', progress.message));

export const groupLink = ({ name }) => h('a.name', { href: url('job-group', { name }) }, name);

/** A bar with the shares of the members that are done and that have failed. */
export function groupProgress(group) {
    const part = (series, start, length) =>
        h('path', { d: `M${start} 0 h${length} v1 H${start} z`, 'data-series': series });
    const viewBox = `0 0 ${membersOf(group) || 1} 1`;
    return h('div.meter',
        h('svg', { viewBox, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
            part('good', 0, group.done), part('bad', group.done, group.failed)),
        h('span', `${endedText(group)} ended`));
}

export const groupCounts = [['pending', 'Pending'], ['done', 'Done'], ['failed', 'Failed']];

export const groupCard = ({ job_group: group }, button) =>
    group && card('Job group',
        h('p.byline', groupLink(group), stateBadge(group.state)),
        groupProgress(group),
        facts(groupCounts.map(([name, title]) => [title, number(group[name])])),
        button && h('p', button));
