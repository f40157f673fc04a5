/**
 * Makes the `coterie` program when npm packs this repository, as it does for `npm install git+...`.
 *
 * npm runs `prepare` at the end of `npm ci` in a checkout too, where this does nothing. It is JavaScript, so that it
 * does so on any Node.
 */
import { execSync } from "node:child_process"

// npm says where a package comes from when it packs it, not when it installs the dependencies of a project.
if (process.env.npm_package_resolved !== undefined)
  // The standard output belongs to npm, whose answer may be JSON.
  execSync("npm run bundle --workspace @coterie/node-agent", { stdio: ["ignore", 2, 2] })
