// Starts rowq and Chromium for the browser tests.
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';

import axe from 'axe-core';
import { chromium } from 'playwright-core';

const folder = mkdtempSync(join(tmpdir(), 'rowq-browser-'));
const children = [];
process.on('exit', () => {
    for (const child of children) child.kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true, maxRetries: 3 });
});

const environment = Object.fromEntries(
    Object.entries(process.env).filter(([name]) => !name.startsWith('ROWQ_')));

/** Runs a program in the tests' folder and returns its output. */
export const run = (program, args, input = '') =>
    execFileSync(program, args, { cwd: folder, env: environment, input, stdio: 'pipe' }).toString();

export function writeFile(name, text) {
    writeFileSync(join(folder, name), text);
    return name;
}

export const rowq = (args, input) => run(process.env.ROWQ, args, input);

/** Starts rowq in the background. It ends with the tests. */
export const startRowq = (args, env) => start(process.env.ROWQ, args, env);

function startOnTerminal(args) {
    const words = [process.env.ROWQ, ...args].map((word) => `'${word.replaceAll("'", "'\\''")}'`);
    return start('script', ['--quiet', '--command', `exec ${words.join(' ')} 2>/dev/null`, '/dev/null']);
}

function start(program, args, env = {}) {
    const child = spawn(program, args, {
        cwd: folder,
        env: { ...environment, ...env },
        stdio: ['pipe', 'pipe', 'ignore'],
    });
    children.push(child);
    return child;
}

/**
 * Starts rowq ui and returns its URL. Without a token in `env`, it runs on a terminal, so the URL ends
 * with the token that it has made.
 */
export async function startDashboard(args, env) {
    const command = ['ui', '--listen', '127.0.0.1:0', '--json', ...args];
    const child = env ? startRowq(command, env) : startOnTerminal(command);
    const lines = createInterface(child.stdout);
    const [line] = await Promise.race([once(lines, 'line'), once(lines, 'close')]);
    assert.ok(line, `rowq ui ${args.join(' ')} did not start`);
    return JSON.parse(line).url;
}

/** Returns the URL of a page of the dashboard at `home`. */
export const pageAt = (home, path) => home.replace(/(#.*)?$/, (fragment) => path + fragment);

export function stopChildren() {
    for (const child of children) child.kill('SIGTERM');
}

export const startBrowser = () =>
    chromium.launch({
        executablePath: process.env.CHROMIUM,
        args: ['--disable-gpu', '--disable-quic'],
    });

/** Returns a page whose `problems` collect exceptions, console errors and CSP violations. */
export async function openPage(browser, httpCredentials) {
    const page = await browser.newPage({ httpCredentials, viewport: { width: 1280, height: 800 } });
    page.setDefaultTimeout(60_000);
    page.problems = [];
    page.on('pageerror', (error) => page.problems.push(error.stack));
    page.on('console', (message) => {
        if (['error', 'warning'].includes(message.type())) page.problems.push(message.text());
    });
    return page;
}

// Runs in the page. Returns the text that leaves its box or the window, and the numbers that wrap.
// Previews, and blocks that scroll, are cut on purpose.
function findClippedText() {
    const cutOnPurpose = '.one-line, .clamp, pre, .graph, .visually-hidden, .skip-link, option';
    const boxes = '.card, .notice, .badge, .tabs, button, td, th, dialog';
    const clipped = [];
    const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    while (texts.nextNode()) {
        const { data, parentElement: parent } = texts.currentNode;
        if (!data.trim() || parent.closest(cutOnPurpose) || !parent.checkVisibility()) continue;
        const range = new Range();
        range.selectNode(texts.currentNode);
        const { left, right } = range.getBoundingClientRect();
        const bounds = [{ left: 0, right: document.documentElement.clientWidth }];
        for (let box = parent; box; box = box.parentElement) {
            if (box.matches(boxes) || getComputedStyle(box).overflowX !== 'visible')
                bounds.push(box.getBoundingClientRect());
        }
        const wraps = /^~?[\d,.]+\+?$/.test(data) && range.getClientRects().length > 1;
        if (wraps || bounds.some((box) => left < box.left - 1 || right > box.right + 1))
            clipped.push(data);
    }
    const ruler = document.createElement('canvas').getContext('2d');
    for (const input of document.querySelectorAll('input[placeholder]')) {
        const { font, paddingLeft } = getComputedStyle(input);
        ruler.font = font;
        const room = input.clientWidth - 2 * parseFloat(paddingLeft);
        if (ruler.measureText(input.placeholder).width > room) clipped.push(input.placeholder);
    }
    return clipped;
}

/** Checks that all text fits, in dark at phone width and in light at desktop width. */
export async function checkLayout(page, name, alsoCheck = () => {}) {
    for (const [theme, width] of [['dark', 375], ['light', 1280]]) {
        await page.setViewportSize({ width, height: 800 });
        await page.emulateMedia({ colorScheme: theme });
        await page.locator(`html[data-theme=${theme}]`).waitFor();
        // A chart takes its new width a moment after the window.
        await page.waitForFunction(() => [...document.querySelectorAll('canvas')]
            .every((canvas) => Math.abs(canvas.clientWidth - canvas.parentNode.clientWidth) <= 1));
        if (process.env.SCREENSHOTS) {
            const path = join(process.env.SCREENSHOTS, `${name}-${theme}.png`);
            await page.screenshot({ path, fullPage: true });
        }
        const clipped = await page.evaluate(findClippedText);
        assert.deepEqual(clipped, [], `${name} clips text at ${width} pixels: ${clipped.join(' | ')}`);
        const overflows = await page.evaluate('document.documentElement.scrollWidth > innerWidth');
        assert.ok(!overflows, `${name} is wider than ${width} pixels`);
        await alsoCheck(theme);
    }
}

/** Like checkLayout(), and also checks the page with axe-core. */
export async function audit(page, name) {
    if (!(await page.evaluate('"axe" in window'))) await page.evaluate(axe.source);
    await checkLayout(page, name, async (theme) => {
        const violations = await page.evaluate(async () => {
            const results = await axe.run({ resultTypes: ['violations'], preload: false });
            return results.violations
                .filter(({ impact }) => ['serious', 'critical'].includes(impact))
                .flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}`));
        });
        assert.deepEqual(violations, [], `${name} in ${theme}`);
    });
}
