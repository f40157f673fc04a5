/** An agent that makes backups: a key, a scheduled job, a document, a route, a command, an event and a finding. */
import { LeaderDocument, LeaderLease } from "@coterie/election"
import { rule } from "@coterie/election/rules"
import { scheduledJob } from "@coterie/election/ScheduledJobs"
import {
  askAgent,
  defineFeature,
  EventLog,
  makeAgent,
  serve,
  Status,
  withDefault
} from "@coterie/node-agent/compose"
import { drain } from "@coterie/node-agent/features/drain"
import { members } from "@coterie/node-agent/features/members"
import { CronExpression, scheduledJobs } from "@coterie/node-agent/features/scheduledJobs"
import { Effect, Layer, Schema } from "effect"
import { Argument, Command } from "effect/cli"
import { HttpApiEndpoint, HttpApiError, HttpApiGroup } from "effect/http-api"

// Stands in for your backup. With the fencing token, its target can refuse a run that has lost its lease.
const backUp = Effect.fn(function* (target: string) {
  if (!target.startsWith("s3://")) return yield* Effect.fail(`cannot reach ${target}`)
  return yield* Effect.log(`backing up to ${target} with token ${(yield* LeaderLease).token}`)
})

const State = Schema.Struct({ target: Schema.String, hasFailed: Schema.Boolean })

const backupFailed = rule({
  code: "backups.failed",
  level: "problem",
  detect: ({ hasFailed }: typeof State.Type) => (hasFailed ? [{ members: [] }] : []),
  summary: () => "the latest backup failed",
  remedy: "choose another target with: backups target URL",
  page: { meaning: "Recent data has no backup.", seen: "The job failed.", remedy: "Check its target." }
})

const BackupsApi = HttpApiGroup.make("backups").add(
  HttpApiEndpoint.put("setTarget", "/v1/backups/target", {
    payload: Schema.Struct({ target: Schema.String }),
    error: HttpApiError.ServiceUnavailable
  })
)

const targetCommand = Command.make("target", { target: Argument.String("url") }, (payload) =>
  askAgent(BackupsApi, ({ backups }) => backups.setTarget({ payload }))
).pipe(Command.withDescription("Choose where the backups go"))

const start = Effect.fn(function* (cron: string) {
  const initial = { target: "s3://backups", hasFailed: false }
  const state = yield* Effect.orDie(LeaderDocument.make({ name: "backups", schema: State, initial }))
  const events = yield* EventLog
  yield* serve(BackupsApi, {
    setTarget: ({ payload }) =>
      state
        .update((now) => ({ ...now, ...payload }))
        .pipe(
          Effect.asVoid,
          Effect.mapError(() => new HttpApiError.ServiceUnavailable())
        )
  })
  yield* (yield* Status).reportFindings("backups", {
    read: Effect.map(state.current, (now) => ({ findings: backupFailed.find(now) })).pipe(
      // After a start, `current` waits for another agent.
      Effect.timeoutOrElse({
        duration: "1 second",
        orElse: () => Effect.succeed({ findings: [], isUnknown: true })
      })
    )
  })
  const job = Effect.gen(function* () {
    const { target } = yield* state.current
    const outcome = yield* Effect.exit(backUp(target))
    yield* state.update((now) => ({ ...now, hasFailed: outcome._tag === "Failure" }))
    yield* outcome
    yield* events.record({ _tag: "notice", notice: "Backup", reason: `backed up to ${target}` })
  })
  return scheduledJob({ name: "backup", cron }, job)
})

const backups = defineFeature({
  name: "backups",
  config: { backups: { cron: withDefault(CronExpression, "0 3 * * *", "When to back up.") } },
  commands: [targetCommand],
  rules: async () => [backupFailed],
  layer: (config) => Layer.unwrap(start(config.backups.cron))
})

export const agent = makeAgent([members, drain, scheduledJobs, backups])
