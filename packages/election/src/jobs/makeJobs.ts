/** The jobs of one application in one process, for `ScheduledJobs` and for `openJobs`. */
import { Duration, Effect } from "effect"

import { shareProof } from "../deaths/sharedProof.ts"
import { LeaseStore } from "../stores/LeaseStore.ts"
import { leaseProofTerms } from "../strategies/lease/holderDeaths.ts"
import type { Due } from "./core/ticks.ts"
import { checkJobOptions, leaseNameOf, type RunOnceOptions } from "./jobOptions.ts"
import { type Job, makeJobRunner, type RunnerSettings } from "./jobRunner.ts"
import { readJobStatus } from "./jobStatus.ts"

/** One proof of death for all jobs of a process. Close its scope after they have stopped. */
export const jobsWitness = ({ lease }: Pick<RunnerSettings, "lease">) =>
  LeaseStore.use((store) => shareProof(leaseProofTerms(store, Duration.toMillis(lease))))

/** Without `due`, a tick is due now. */
export const makeJobs = Effect.fnUntraced(function* (settings: RunnerSettings & { readonly name: string }) {
  const store = yield* LeaseStore
  const runner = yield* makeJobRunner(settings)
  return {
    runOnce: Effect.fnUntraced(function* (given: RunOnceOptions, job: Job, due?: Due) {
      const { name, now = false, period, timeout } = yield* checkJobOptions(given)
      const leaseName = yield* leaseNameOf("runOnce", settings.name, name)
      return yield* runner.runOnce(leaseName, now ? Duration.zero : period, job, { timeout, due })
    }),
    status: (name: string) =>
      leaseNameOf("status", settings.name, name).pipe(
        Effect.flatMap((leaseName) => readJobStatus(leaseName, Duration.seconds(10))),
        Effect.provideService(LeaseStore, store)
      ),
    stop: runner.stop
  }
})
