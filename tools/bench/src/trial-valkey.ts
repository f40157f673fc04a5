/**
 * `npm run trial:valkey [-- --server valkey|redis] [--scenario NAME ...] [--json]`: real servers on loopback, and an agent that balances by
 * load while it or a server is killed; some four minutes. With `--scenario chaos [--seed N | --seed FIRST-LAST]`: three agents under seeded faults.
 * With `--scenario scale-out`: a fourth shard joins three, and the slots that move are counted; about a minute.
 */
import { Cause, Effect, Exit, Fiber } from "effect"

import { markdownTable } from "./trial/table.ts"
import { balanceTrial } from "./valkey/balanceTrial.ts"
import { chaosTrial } from "./valkey/chaos/chaosTrial.ts"
import { readTrialCommand, type TrialCommand } from "./valkey/readTrialCommand.ts"
import { scaleOutTrial } from "./valkey/scaleOutTrial.ts"

const run = async ({ json, server, trial }: TrialCommand): Promise<void> => {
  const fiber = Effect.runFork(
    trial._tag === "ScaleOut"
      ? scaleOutTrial(server)
      : trial._tag === "Chaos"
        ? chaosTrial(server, trial.seeds)
        : balanceTrial(server, trial.scenarios)
  )
  for (const signal of ["SIGINT", "SIGTERM"] as const)
    process.once(signal, () => Effect.runFork(Fiber.interrupt(fiber)))
  const exit = await Effect.runPromise(Fiber.await(fiber))
  if (Exit.isFailure(exit)) {
    console.error(Cause.hasInterruptsOnly(exit.cause) ? "interrupted" : Cause.pretty(exit.cause))
    process.exit(1)
  }
  const { broken, header, reports, rows } = exit.value
  for (const line of broken) console.error(`BROKEN: ${line}`)
  // A pipe takes a long report in parts, and an exit would cut it off.
  process.stdout.write(`${json ? JSON.stringify(reports, null, 2) : markdownTable(header, rows)}\n`, () =>
    process.exit(broken.length === 0 ? 0 : 1)
  )
}

const readCommand = (): TrialCommand => {
  try {
    return readTrialCommand(process.argv.slice(2))
  } catch (cause) {
    console.error(cause instanceof Error ? cause.message : String(cause))
    return process.exit(2)
  }
}

await run(readCommand())
