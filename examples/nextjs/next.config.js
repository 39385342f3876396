import { fileURLToPath } from 'node:url';

/** @type {import('next').NextConfig} */
export default {
  serverExternalPackages: ['stripe'],

  // Without these, Next.js writes an AGENTS.md into this directory, and may look for its own updates online.
  agentRules: false,
  experimental: { agentUpgrade: false },

  // Remove these two settings in a shop of your own. The first finds cartd-client, which is linked from this repository.
  // The second shortens the build by skipping a file list that only serverless and standalone deployments need.
  outputFileTracingRoot: fileURLToPath(new URL('../..', import.meta.url)),
  outputFileTracingExcludes: { 'next-server': ['**/*'] },
};
