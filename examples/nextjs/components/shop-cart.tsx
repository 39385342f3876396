'use client';
import { CartProvider, type CartProviderProps } from 'cartd-client/react';
import { notSavedForLater } from 'cartd-client/ui';

// The layout is a server component, so it cannot pass a function.
export const ShopCart = (props: Omit<CartProviderProps, 'url'>) => <CartProvider url="/api/cart" select={notSavedForLater} {...props} />;
