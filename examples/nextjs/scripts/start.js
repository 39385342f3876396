// Starts the shop, a cartd node and, without a Stripe key, the stand-in for Stripe. It installs and builds what they need.
import { execFileSync, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join, resolve } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { startStripeStandIn } from './stripe-stand-in.js';

const { env } = process;
const dev = process.argv.includes('--dev');
const port = Number(env.PORT ?? 3000);
const [cartdPort, stripePort] = [port + 1, port + 2];
const shop = `http://127.0.0.1:${port}`;
const data = resolve(env.SHOP_DATA ?? '.data');
const cartd = env.CARTD ?? join(data, 'cartd');
const client = '../../clients/js';
const next = 'node_modules/next/dist/bin/next';

/** Runs a command to its end, and exits if it fails. */
function run(/** @type {string} */ cwd, /** @type {string} */ command, /** @type {string[]} */ ...args) {
  console.log(`> ${command} ${args.join(' ')}`);
  try {
    execFileSync(command, args, { cwd, stdio: 'inherit' });
  } catch (error) {
    exit(/** @type {{ code?: string }} */ (error).code === 'ENOENT' ? `Cannot find ${command}. The example needs Node 26 and Go.` : `${command} failed.`);
  }
}

/** Starts a server. If one server ends, this script ends, and stops the other. */
function serve(/** @type {string} */ name, /** @type {string} */ command, /** @type {string[]} */ ...args) {
  const child = spawn(command, args, { stdio: 'inherit' });
  child.on('error', (error) => exit(`Cannot start ${name}: ${error.message}`)).on('exit', () => exit(`${name} has stopped.`));
  process.on('exit', () => child.kill());
}

function exit(/** @type {string} */ message) {
  console.error(message);
  process.exit(1);
}

/** Returns the contents of a file in the data directory, which `create` supplies the first time. */
function secret(/** @type {string} */ name, /** @type {() => string} */ create) {
  if (!existsSync(join(data, name))) writeFileSync(join(data, name), create(), { mode: 0o600 });
  return readFileSync(join(data, name), 'utf8');
}

for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit());
for (const needed of [port, cartdPort, stripePort]) {
  const probe = createServer().listen(needed, '127.0.0.1');
  await once(probe, 'listening').catch(() => exit(`Port ${needed} is in use. Set PORT to the first of three free ports.`));
  probe.close();
}
mkdirSync(data, { recursive: true });

env.NEXT_TELEMETRY_DISABLED = '1';
for (const directory of [client, '.']) {
  if (!existsSync(join(directory, 'node_modules'))) run(directory, 'npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund');
}
run(client, 'node', 'node_modules/typescript/bin/tsc');
if (!env.CARTD) run('../..', 'go', 'build', '-o', cartd, './cmd/cartd');
if (!dev) run('.', 'node', next, 'build');

// The first line is the key, for the shop. The second is its hash, for cartd.
const [apiKey, apiKeyHash] = secret('shop.key', () => execFileSync(cartd, ['apikey', '--scope', 'storefront'], { encoding: 'utf8', stdio: 'pipe' })).split('\n');
writeFileSync(join(data, 'api.keys'), apiKeyHash);
const webhookSecret = secret('webhook.secret', () => `whsec_${randomBytes(32).toString('base64')}`);

serve('cartd', cartd, 'serve',
  '--listen', `127.0.0.1:${cartdPort}`,
  '--admin-listen', '127.0.0.1:0',
  '--data-dir', join(data, 'carts'),
  '--api-keys-file', join(data, 'api.keys'),
  '--webhook-secret-file', join(data, 'webhook.secret'),
  '--catalog-url', `${shop}/api/cartd/catalog`,
  '--quote-url', `${shop}/api/cartd/quote`,
  '--webhook-url', `${shop}/api/cartd/webhook`,
  '--abandoned-after', '1m',
  '--checkout-ttl', '10m', // how long an abandoned payment keeps its units
);
Object.assign(env, { SHOP_URL: shop, CARTD_URL: `http://127.0.0.1:${cartdPort}`, CARTD_API_KEY: apiKey, CARTD_WEBHOOK_SECRET: webhookSecret });

if (!env.STRIPE_SECRET_KEY) {
  const webhookSecret = `whsec_${randomBytes(24).toString('hex')}`;
  await startStripeStandIn({ port: stripePort, webhookURL: `${shop}/api/stripe`, webhookSecret });
  Object.assign(env, { STRIPE_SECRET_KEY: 'sk_test_stand_in', STRIPE_WEBHOOK_SECRET: webhookSecret, STRIPE_STAND_IN_PORT: stripePort });
}

serve('Next.js', 'node', next, dev ? 'dev' : 'start', '--hostname', '127.0.0.1', '--port', `${port}`);

// Next.js loads a route at its first request, which in development takes longer than cartd waits.
for (const path of ['/api/cartd/catalog', '/api/cartd/quote', '/']) {
  while (!(await fetch(shop + path).catch(() => undefined))) await setTimeout(200);
}
console.log(`\nThe shop is at ${shop}`);
if (env.STRIPE_STAND_IN_PORT) console.log('Payments go to a local stand-in. Stripe is not contacted.');
