// A purchase from examples/static, in a browser that remote.js controls.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { orderOf } from './static.js';

/**
 * Orders a mug, comes back from the bank, is declined, pays, and checks the saved order.
 * @param {import('./remote.js').Remote} tab
 * @param {(step: string) => Promise<void>} [look] called at each step
 */
export async function purchase(tab, look) {
  const email = `${randomUUID().slice(0, 8)}@shop.example`;
  const address = { name: 'Jörg Weiß', line1: 'Unter den Linden 1', postal_code: '10117', city: 'Berlin' };
  const step = async (name, action, argument) => {
    await tab.run(action, argument);
    await look?.(name);
  };
  const order = () => tab.leave(async ({ find, press, total }) => {
    if (!(await find('[name=terms]')).checked) await press('[name=terms]');
    await total('€18.90');
    await press('[form=order][aria-disabled=false]');
  });

  await step('shop', ({ find }) => find('.add'));
  await step('empty', async ({ press, find }) => {
    await press('[part=count]');
    await find('[part=empty]');
  });
  await step('cart', async ({ press, total }) => {
    await press('[part=close]');
    await press('.add');
    await total('€14.00');
  });
  await step('form', async ({ press, find, until, isReachable }) => {
    await press('button', 'Check out');
    const pinned = await find('[form=order]');
    await until(() => isReachable(pinned));
  });
  await step('errors', async ({ press, find }) => {
    await press('[form=order]');
    await find('[part~=input-error]');
  });
  await step('shipping', async ({ select, type, press, total }, fields) => {
    await select('[part~=field-country] select', 'DE');
    for (const [name, value] of Object.entries(fields)) await type(`[part~=field-${name}] input`, value);
    await press('[part~=option]', 'Standard');
    await total('€18.90');
  }, { email, ...address });
  await step('total', async ({ find }) => (await find('[part=footer]')).scrollIntoView());

  await order();
  await look?.('bank');
  await tab.leave(() => history.back());
  await step('back', async ({ find, press }) => {
    await find('[part=badge]', '1');
    // Only a cached page still has its form open.
    if (document.querySelector('cartd-cart').shadowRoot.querySelector('[open] #order')) return;
    await press('[part=count]');
    await press('button', 'Check out');
  });
  await order();
  await tab.leave(({ press }) => press('button', 'Decline'));
  await step('declined', ({ find }) => find('[role=alert] p'));
  await order();
  await tab.leave(({ press }) => press('button', 'Pay'));
  await step('thanks', ({ find }) => find('[part=thanks]'));

  const { total, shipping_address } = await orderOf(email);
  assert.deepEqual([total.amount, shipping_address], [1890, { ...address, country: 'DE' }]);
}
