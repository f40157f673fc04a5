#!/usr/bin/env node
/**
 * Starts `coterie`, or says which Node it needs.
 *
 * This file is read by every Node before it can refuse: it links nothing, and loads the rest when the version is right.
 */

// First of all, because without a listener this signal opens Node's debugger.
process.on("SIGUSR1", () => {})

// Linux drops a signal for which PID 1 has no listener. These end the process until the program listens itself.
if (process.pid === 1) {
  process.on("SIGTERM", () => process.listenerCount("SIGTERM") === 1 && process.exit(143))
  process.on("SIGINT", () => process.listenerCount("SIGINT") === 1 && process.exit(130))
}

const needed = "26.0"
const { node: running } = process.versions
// Not `localeCompare`: loading its tables takes 10 ms.
const [major = 0, minor = 0] = running.split(".").map(Number)
const [majorNeeded = 0, minorNeeded = 0] = needed.split(".").map(Number)

if (major < majorNeeded || (major === majorNeeded && minor < minorNeeded)) {
  process.stderr.write(`coterie: needs Node ${needed} or later, and this is ${running}\n`)
  process.exitCode = 1
} else {
  // No `await`: it is a syntax error at the top of a file before Node 14.8.
  void import("./launch.ts").then(({ launch }) => launch())
}
