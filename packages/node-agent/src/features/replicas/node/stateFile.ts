/** Reads and writes the files of this feature in the state directory. */
import { readFile } from "node:fs/promises"

import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect, type Schema } from "effect"

import { AgentFailed } from "../../../AgentFailed.ts"
import { DiskUnavailable, failureFrom, tryTo } from "../../../hosting/replicaFailure.ts"
import { ifMissing } from "../../../system/attempt.ts"
import { decodeStored } from "../../../system/storedJson.ts"

const failure = (detail: string) => new AgentFailed({ key: "node.stateFolder", detail })

/** `loss` says what deleting a damaged file does. */
export const readState = <A>(path: string, schema: Schema.Codec<A>, empty: A, loss: string) =>
  tryTo(`read ${path}`, () => readFile(path, "utf8").catch(ifMissing(JSON.stringify(empty)))).pipe(
    Effect.mapError(({ message }) => failure(message)),
    Effect.flatMap((text) =>
      Effect.mapError(decodeStored(schema, text), ({ message }) =>
        failure(`cannot read ${path}: ${message}; restore it, or delete it ${loss}`)
      )
    )
  )

/** In steps, so that a stall of the agent itself does not count. */
const untilTimeout = Effect.repeat(Effect.sleep("1 second"), { times: 29 })

/**
 * Returns the function that replaces the file. Calls must not overlap. On a hung disk they fail, so that the node keeps
 * reporting.
 */
export const stateWriter = (path: string) => {
  const hung = Effect.fail(
    new DiskUnavailable({ message: `cannot write ${path}: its disk has not responded for 30 s` })
  )
  let isWriting = false
  const write = (content: object) =>
    Effect.tryPromise({
      try: () => {
        isWriting = true
        return replaceFile(path, `${JSON.stringify(content)}\n`).finally(() => (isWriting = false))
      },
      catch: (cause) => failureFrom(cause, () => `cannot write ${path}: ${String(cause)}`)
    })
  return (content: object) =>
    Effect.suspend(() => (isWriting ? hung : Effect.raceFirst(write(content), Effect.andThen(untilTimeout, hung))))
}
