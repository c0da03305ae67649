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
export function startRowq(args, env = {}) {
    const child = spawn(process.env.ROWQ, args, {
        cwd: folder,
        env: { ...environment, ...env },
        stdio: ['ignore', 'pipe', 'ignore'],
    });
    children.push(child);
    return child;
}

/** Starts rowq ui and returns its URL. */
export async function startDashboard(args, env) {
    const child = startRowq(['ui', '--listen', '127.0.0.1:0', '--json', ...args], env);
    const lines = createInterface(child.stdout);
    const [line] = await Promise.race([once(lines, 'line'), once(lines, 'close')]);
    assert.ok(line, `rowq ui ${args.join(' ')} did not start`);
    return JSON.parse(line).url;
}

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

/** Checks the page with axe-core, in light at desktop width and in dark at phone width. */
export async function audit(page, name) {
    if (!(await page.evaluate('"axe" in window'))) await page.evaluate(axe.source);
    for (const [theme, width] of [['dark', 375], ['light', 1280]]) {
        await page.setViewportSize({ width, height: 800 });
        await page.emulateMedia({ colorScheme: theme });
        await page.locator(`html[data-theme=${theme}]`).waitFor();
        const violations = await page.evaluate(async () => {
            const results = await axe.run({ resultTypes: ['violations'], preload: false });
            return results.violations
                .filter(({ impact }) => ['serious', 'critical'].includes(impact))
                .flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}`));
        });
        if (process.env.SCREENSHOTS) {
            const path = join(process.env.SCREENSHOTS, `${name}-${theme}.png`);
            await page.screenshot({ path, fullPage: true });
        }
        assert.deepEqual(violations, [], `${name} in ${theme}`);
        const overflows = await page.evaluate('document.documentElement.scrollWidth > innerWidth');
        assert.ok(!overflows, `${name} is wider than ${width} pixels`);
    }
}
