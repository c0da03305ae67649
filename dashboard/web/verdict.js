// The doctor's verdict at the top of the front page. The checks read catalogs and plans, so they do
// not run at each refresh, and the rest of the page does not wait for them.
import * as api from './api.js';
import { badge, button, queueLink } from './components.js';
import { h } from './dom.js';
import { duration, plural } from './format.js';
import { currentPage, redraw } from './navigation.js';

// The card always has room for these, so that a verdict moves nothing below it.
const maxProblems = 2;
const lifetime = 120_000;

export const severityTones = { error: 'bad', warning: 'warning', info: 'neutral' };

let latest = {}; // {report, error, endedAt}
let running = null; // identifies the checks whose result is awaited
let isCurrent = false;
let expiry;

const redrawCard = () => currentPage() === '' && redraw();

/** Marks the verdict as out of date. Its problems stay until the next one comes. */
export function expireVerdict() {
    clearTimeout(expiry);
    running = null;
    isCurrent = false;
}

function expireAndShow() {
    expireVerdict();
    redrawCard();
}
addEventListener('outage', expireAndShow);

/** Starts the checks, unless they are running or the verdict is current. */
export async function requestVerdict() {
    if (isCurrent || running) return;
    const run = (running = {});
    try {
        run.report = await api.get('doctor', {}, true);
    } catch (error) {
        run.error = error;
    }
    if (running !== run) return;
    latest = { ...run, endedAt: Date.now() };
    running = null;
    isCurrent = true;
    expiry = setTimeout(expireAndShow, lifetime);
    redrawCard();
}

function checkAgain() {
    if (running) return;
    expireVerdict();
    requestVerdict();
    redraw();
}

/** Returns the findings that are problems, and the headline and tone that sum them up. */
export function summarize({ findings }) {
    const problems = findings.filter(({ severity }) => severity !== 'info');
    if (problems.length === 0) return { problems, headline: 'All is well', tone: 'good' };
    const headline = `${plural(problems.length, 'problem')} found`;
    return { problems, headline, tone: severityTones[problems[0].severity] };
}

// A finding's message is general, and its evidence says where the problem is.
const placeOf = ({ evidence }) =>
    evidence.find(({ name }) => ['queue', 'schedule', 'worker'].includes(name));

function problemItem(problem, info) {
    const { code, severity, message } = problem;
    const place = placeOf(problem);
    const name = place?.name === 'queue' ? queueLink(place.value, info) : place?.value;
    return h('li', badge(severity, severityTones[severity]),
        info.hides_errors && code
            ? h('span', code)
            : h('span.one-line', { title: message }, place && h('b', name, ': '), message));
}

// The rows are newer than the verdict, and the doctor waits a while before it warns of these.
function problemsOfRows(queues, findings) {
    const named = findings.filter(({ severity }) => severity !== 'info').map(placeOf);
    const isNamed = (queue) => named.some((place) => place?.name === 'queue' && place.value === queue);
    return queues
        .filter(({ queue, due, paused, workers }) => due > 0 && (paused || workers === 0) && !isNamed(queue))
        .map(({ queue, paused }) => ({
            severity: 'warning',
            message: `jobs are due, but the queue ${paused ? 'is paused' : 'has no worker'}`,
            evidence: [{ name: 'queue', value: queue }],
        }));
}

function verdictOf(queues) {
    const findings = latest.report?.findings ?? [];
    const verdict = summarize({ findings: [...findings, ...problemsOfRows(queues, findings)] });
    if (verdict.problems.length > 0 || (isCurrent && latest.report)) return verdict;
    const unknown = isCurrent ? 'The doctor could not run' : 'The last check is out of date';
    return { problems: [], headline: running ? 'Checking…' : unknown, tone: 'neutral' };
}

/** `queues` are the rows that the page shows. */
export function verdictCard(queues, info) {
    const { report, error, endedAt } = latest;
    const { problems, headline, tone } = verdictOf(queues);
    const seconds = Math.floor((Date.now() - endedAt) / 1000);
    const more = problems.length - maxProblems;
    return h('section.notice.verdict', { 'data-tone': tone, 'data-key': 'verdict' },
        h('div.byline',
            h('h2', headline),
            endedAt && h('span', seconds > 0 ? `checked ${duration(seconds)} ago` : 'checked just now',
                report?.skipped.length > 0 && `, ${plural(report.skipped.length, 'check')} skipped`),
            h('div.links',
                h('a', { href: api.url('doctor') }, more > 0 ? `Details and ${more} more` : 'Details'),
                button('Check again', checkAgain, { kind: 'link' }))),
        h('ul',
            error && h('li', h('span.error-text.one-line', error.message)),
            problems.slice(0, maxProblems - (error ? 1 : 0)).map((one) => problemItem(one, info))));
}
