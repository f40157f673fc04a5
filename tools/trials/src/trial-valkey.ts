/**
 * `npm run trial:valkey [-- --server valkey|redis] [--scenario NAME ...] [--json]`: real servers on loopback, and an
 * agent that balances by load while it or a server is killed; some four minutes. With `--scenario chaos [--seed N |
 * --seed FIRST-LAST] [--jobs N]`: three agents under seeded faults. With `--scenario hosts`: two hosts fail one after
 * the other, with and without agents. With `--scenario scale-out`: a fourth shard joins three, and the slots that move
 * are counted; about a minute.
 */

import { orUsage } from "./harness/commandLine.ts"
import { markdownTable } from "./harness/table.ts"
import { untilSignal } from "./harness/untilSignal.ts"
import { balanceTrial } from "./valkey/balanceTrial.ts"
import { chaosTrial } from "./valkey/chaos/chaosTrial.ts"
import { hostsTrial } from "./valkey/chaos/hostsTrial.ts"
import { readTrialCommand, type TrialCommand } from "./valkey/readTrialCommand.ts"
import { scaleOutTrial } from "./valkey/scaleOutTrial.ts"

const usage =
  "usage: npm run trial:valkey -- [--server valkey|redis] [--scenario NAME]... [--seed N | --seed FIRST-LAST] [--jobs N] [--json]"

const trialOf = ({ server, trial }: TrialCommand) => {
  if (trial._tag === "Balance") return balanceTrial(server, trial.scenarios)
  if (trial._tag === "Chaos") return chaosTrial(server, trial.seeds, trial.jobs)
  return trial._tag === "Hosts" ? hostsTrial(server) : scaleOutTrial(server)
}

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
