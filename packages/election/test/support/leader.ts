/**
 * A program as users write it: leads at the store that its argument names until it is told to stop, and prints what
 * happens.
 */
import process, { argv, stdout } from "node:process"
import { setTimeout } from "node:timers/promises"

import { lead } from "../../src/lead.ts"

if (argv[3] === "once")
  process.once("SIGTERM", () => void setTimeout(1000).then(() => stdout.write("own clean-up ended\n")))

const tidyMillis = Number(/^\d+$/.exec(argv[3] ?? "") ?? 100)

await lead({ store: argv[2] ?? "", lease: "1 hour" }, async ({ signal, token }) => {
  stdout.write(`leads with token ${token}\n`)
  await setTimeout(3_600_000, undefined, { signal }).catch(() => {})
  stdout.write("tidies up\n")
  // As npm does: it passes on the signal that the whole group has got.
  if (argv[4] === "twice") process.kill(process.pid, "SIGTERM")
  await setTimeout(tidyMillis)
  stdout.write("tidied up\n")
})
