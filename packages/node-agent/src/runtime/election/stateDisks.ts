/**
 * Finds agents that cannot write to their state directories. Such a voter keeps renewing its leader's lease, so only a
 * test write reveals it.
 */
import { rm } from "node:fs/promises"
import { join } from "node:path"

import { Membership, monotonicMillis, PeerCall } from "@coterie/membership"
import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect, Fiber, Schema } from "effect"

import { describeFileError, openStateFolder } from "../../config/files/stateFolder.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { voterIds } from "../../peers/agents/core/ownList.ts"
import { gather, livingAgents } from "../../peers/gather.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { cannotWrite, type WriteFailure } from "../status/core/rules.ts"
import { Status } from "../status/Status.ts"

/** Tests the agents' state directories. */
export interface StateDisks {
  /** Undefined if this agent can write. */
  readonly ownFailure: Effect.Effect<WriteFailure | undefined>
  /** Appends the voters that cannot write to the message of a change that was not stored. */
  withCause(message: string): Effect.Effect<string>
}

const diskCall = PeerCall.make({
  name: "agents.disk",
  reply: Schema.UndefinedOr(
    Schema.Struct({
      agent: Schema.String,
      directory: Schema.String,
      error: Schema.String,
      forMillis: Schema.Finite
    })
  ),
  timeout: "1 second"
})

/** Reports such agents in the status, and responds to the others until the scope closes. */
export const watchStateDisks = Effect.fnUntraced(function* (config: RuntimeConfig) {
  const { agents, calls } = yield* PeerNetwork
  const { members, self } = yield* Membership
  const ownFailure = yield* makeProbe(self, yield* openStateFolder(config))
  yield* diskCall.serve(calls, () => ownFailure)
  const failuresOf = (ids: ReadonlyArray<string>) =>
    Effect.map(
      gather(ids, (id) => (id === self ? ownFailure : diskCall.call(calls, id, undefined))),
      ({ answers }) => cannotWrite.find(answers.flatMap(({ value }) => value ?? []))
    )
  const ofVoters = Effect.flatMap(members, (all) => {
    const { list } = agents.current()
    const asked = new Set([self, ...voterIds(list), ...(list.moved?.former ?? [])])
    return failuresOf(livingAgents(all).filter((id) => asked.has(id)))
  })
  yield* (yield* Status).reportFindings("agents.disks", {
    read: Effect.map(ofVoters, (findings) => ({ findings })),
    // In the background, each agent tests only its own disk.
    watch: (report) =>
      Effect.flatMap(failuresOf([self]), (findings) => report({ findings })).pipe(
        Effect.delay("30 seconds"),
        Effect.forever
      )
  })
  return {
    ownFailure,
    withCause: (message) =>
      Effect.map(ofVoters, (findings) => [message, ...findings.map(({ summary }) => summary)].join("; "))
  } satisfies StateDisks
})

/** How long a result is reused, how long a caller waits for a new one, and when a write counts as hung. */
const reuseMillis = 2000
const waitMillis = 500
const hungMillis = 5000

/** Runs one write at a time, so that a hung disk blocks only one thread. */
const makeProbe = Effect.fnUntraced(function* (agent: string, directory: string) {
  const scope = yield* Effect.scope
  let probe: { readonly startMillis: number; readonly fiber: Fiber.Fiber<void> } | undefined
  let failing: { readonly sinceMillis: number; readonly error: string } | undefined
  const fail = (error: string, atMillis: number) =>
    void (failing = { error, sinceMillis: failing?.sinceMillis ?? atMillis })
  const write = Effect.tryPromise({
    try: () => testWrite(join(directory, "probe")),
    catch: describeFileError
  })
  return Effect.gen(function* () {
    const nowMillis = yield* monotonicMillis
    if (probe === undefined || (probe.fiber.pollUnsafe() && nowMillis - probe.startMillis >= reuseMillis)) {
      const test = Effect.match(write, {
        onSuccess: () => void (failing = undefined),
        onFailure: (error) => fail(error, nowMillis)
      })
      probe = { startMillis: nowMillis, fiber: yield* Effect.forkIn(test, scope) }
    }
    const { fiber, startMillis } = probe
    yield* Effect.timeoutOption(Fiber.await(fiber), waitMillis)
    if (fiber.pollUnsafe() === undefined && nowMillis - startMillis >= hungMillis)
      fail("the disk is not responding", startMillis)
    return failing && { agent, directory, error: failing.error, forMillis: nowMillis - failing.sinceMillis }
  })
})

/** Writes as much as the largest note, and leaves nothing behind that would take the last free blocks. */
const testWrite = async (path: string): Promise<void> => {
  try {
    await replaceFile(path, "x".repeat(32_768))
  } finally {
    await Promise.allSettled([path, `${path}.new`].map((file) => rm(file)))
  }
}
