// Other parties' clients fill a cart on three nodes, and a shopper pays for it.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { Client, StreamableHTTPClientTransport } from '@modelcontextprotocol/client';
import { Client as ClientV1 } from '@modelcontextprotocol/sdk/client/index.js';
import { StreamableHTTPClientTransport as TransportV1 } from '@modelcontextprotocol/sdk/client/streamableHttp.js';
import { expectLines, linesOf, quantitiesOf, serveCartPage } from '../agent-shop.js';
import { inBrowser, server } from '../harness.js';
import { payments } from '../pay-shop.js';
import { expectText } from '../shop.js';
import { desktop } from '../static.js';

const nodes = process.env.NODE_URLS.split(' ');
const profile = `${server}/agent.json`;

async function shopifyClient(release) {
  // Without these, it names a hosted profile, searches a hosted catalog and checks for updates.
  const env = {
    UCP_HOME: process.env.UCP_HOME, NO_UPDATE_NOTIFIER: '1', UCP_TEST_ALLOW_INSECURE_LOCALHOST: 'true', UCP_STRICT_SCHEMA: '1',
    UCP_BUSINESS: nodes.at(-1), UCP_DEFAULT_CATALOG: nodes.at(-1), UCP_PROFILE: `test-${release}`,
  };
  const program = fileURLToPath(new URL('node_modules/.bin/ucp', import.meta.url));
  const ucp = async (...args) => JSON.parse((await promisify(execFile)(process.execPath, [program, ...args, '--format', 'json'], { env })).stdout).result;
  await ucp('profile', 'init', '--name', env.UCP_PROFILE, '--version', release, '--profile-url', profile);
  return {
    search: (query) => ucp('catalog', 'search', '--set', `/query=${query}`),
    create: (cart) => ucp('cart', 'create', '--input', JSON.stringify(cart)),
    update: (id, cart) => ucp('cart', 'update', id, '--input', JSON.stringify(cart)),
  };
}

const clientInfo = { name: 'test', version: '1' };

const negotiating = (mode) => () => [new Client(clientInfo, { versionNegotiation: { mode } }), StreamableHTTPClientTransport];

/**
 * Returns an agent that sends each call to the next node. `create` returns a client and the class of its transport, and
 * `version` is the version of MCP that they must agree on.
 */
const mcpClient = (create, version) => (release) => {
  let calls = 0;
  const call = async (name, rest) => {
    const [client, Transport] = create();
    const transport = new Transport(new URL(`${nodes[calls++ % nodes.length]}/ucp/${release}/mcp`));
    await client.connect(transport);
    try {
      assert.equal(transport.protocolVersion, version);
      assert.ok((await client.listTools()).tools.some((tool) => tool.name === name));
      return (await client.callTool({ name, arguments: { meta: { 'ucp-agent': { profile } }, ...rest } })).structuredContent;
    } finally {
      await client.close();
    }
  };
  return {
    search: (query) => call('search_catalog', { catalog: { query } }),
    create: (cart) => call('create_cart', { cart }),
    update: (id, cart) => call('update_cart', { id, cart }),
  };
};

const agents = {
  "Shopify's client": shopifyClient,
  "version 1 of MCP's client": mcpClient(() => [new ClientV1(clientInfo), TransportV1], '2025-11-25'),
  "MCP's client": mcpClient(() => [new Client(clientInfo), StreamableHTTPClientTransport], '2025-11-25'),
  "MCP's client in automatic mode": mcpClient(negotiating('auto'), '2026-07-28'),
  "MCP's client pinned to 2026-07-28": mcpClient(negotiating({ pin: '2026-07-28' }), '2026-07-28'),
};

for (const [name, connect] of Object.entries(agents)) {
  for (const release of ['2026-08-25', '2026-04-08']) {
    inBrowser(`${name} shops with a person under ${release}`, desktop, async (page) => {
      serveCartPage();
      const agent = await connect(release);
      const { products } = await agent.search('stoneware');
      assert.deepEqual(products.map(({ id }) => id), ['MUG']);
      const { id } = await agent.create(linesOf({ MUG: 1 }));
      const { continue_url } = await agent.update(id, linesOf({ MUG: 2 }));
      assert.equal(continue_url, `${server}/cart#cartd=${id.replace('cart_', '')}`);

      await page.goto(continue_url);
      await expectLines(page, { MUG: 2 });
      await page.locator('cartd-add button').click();
      await expectLines(page, { MUG: 2, TEA: 1 });
      assert.deepEqual(quantitiesOf(await agent.update(id, linesOf({ MUG: 2, LAMP: 1 }))), { MUG: 2, TEA: 1, LAMP: 1 });
      await expectText(page.locator('cartd-cart [aria-busy=false] [part=total]'), /83\.90/);

      const email = `${randomUUID()}@shop.example`;
      await page.locator('[name=email]').fill(email);
      await page.locator('[form=order]').click();
      await page.waitForURL(`${server}/bank?*`);
      payments.get(email).at(-1).state = 'paid';
      await page.getByRole('link', { name: 'Return' }).click();
      await expectText(page.locator('[part=thanks]'), /^Thank you for your order/);

      const after = await agent.update(id, linesOf({ MUG: 2, TEA: 1, LAMP: 1 }));
      assert.deepEqual(after.line_items, []);
      assert.ok(!JSON.stringify(after).includes(email));
    });
  }
}
