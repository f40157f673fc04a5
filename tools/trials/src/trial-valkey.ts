/**
 * `npm run trial:valkey [-- --server valkey|redis] [--scenario NAME ...] [--json]`: real servers on loopback, and an
 * agent that balances by load while it or a server is killed; some four minutes. With `--scenario chaos [--seed N |
 * --seed FIRST-LAST] [--jobs N]`: three agents under seeded faults.
 */

import { orUsage } from "./harness/commandLine.ts"
import { markdownTable } from "./harness/table.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { balanceTrial } from "./valkey/balanceTrial.ts"
import { chaosTrial } from "./valkey/chaos/chaosTrial.ts"
import { readTrialCommand, type TrialCommand } from "./valkey/readTrialCommand.ts"

const usage =
  "usage: npm run trial:valkey -- [--server valkey|redis] [--scenario NAME]... [--seed N | --seed FIRST-LAST] [--jobs N] [--json]"

const trialOf = ({ server, trial }: TrialCommand) =>
  trial._tag === "Balance" ? balanceTrial(server, trial.scenarios) : chaosTrial(server, trial.seeds, trial.jobs)

const run = async (command: TrialCommand): Promise<void> => {
  const { json } = command
  const { broken, header, reports, rows } = await untilSignal(trialOf(command))
  for (const line of broken) console.error(`BROKEN: ${line}`)
  // A pipe takes a long report in parts, and an exit would cut it off.
  process.stdout.write(`${json ? JSON.stringify(reports, null, 2) : markdownTable(header, rows)}\n`, () =>
    process.exit(broken.length === 0 ? 0 : 1)
  )
}

await run(orUsage(() => readTrialCommand(process.argv.slice(2)), usage))
