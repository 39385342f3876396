apiVersion: v2
name: cartd
description: A region of cartd, the replicated shopping-cart service, on an existing PostgreSQL database
type: application
version: 0.13.0
appVersion: "0.13.0"
