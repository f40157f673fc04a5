/**
 * What calls and reads have in common at the caller: the checks of key and timeout, the limit, and the wait for open
 * requests at a stop.
 */
import { readTime, type TimeInput } from "@coterie/membership/internal/options"
import { Duration, Effect, Latch, Option } from "effect"

import { shardOfKey } from "../core/shardOfKey.ts"
import { describeThrown } from "./values.ts"

/** Why a request is not sent. */
export interface RequestRefusal {
  readonly code: "invalidQuestion" | "overloaded" | "stopped" | "aborted"
  readonly detail: string
}

/** The timeout of a request that names none, in ms. */
export const defaultTimeoutMillis = 5000

const openMax = 100_000
const keyLengthMax = 1024 * 1024

export const hasStopped: RequestRefusal = { code: "stopped", detail: "this process has stopped taking part" }

/** The question cannot be encoded. */
export const unsendableQuestion = (thrown: unknown): RequestRefusal => ({
  code: "invalidQuestion",
  detail: `the request cannot be sent: ${describeThrown(thrown)}`
})

const isKey = (key: unknown): boolean => typeof key === "string" && key.length <= keyLengthMax

/** The key and its shard as an error names them. An invalid key has the shard -1. */
export const locateKey = (key: string, count: number): { readonly key: string; readonly shard: number } =>
  isKey(key) ? { key, shard: shardOfKey(key, count) } : { key: describeThrown(key), shard: -1 }

/** The timeout in ms, or what is wrong with the request. Callers in plain JavaScript can pass anything. */
export const checkRequest = (key: string, timeout: TimeInput = defaultTimeoutMillis): number | RequestRefusal => {
  if (!isKey(key)) return { code: "invalidQuestion", detail: `a key is a string of at most ${keyLengthMax} characters` }
  const millis =
    typeof timeout === "number"
      ? timeout
      : Option.match(readTime(timeout), { onNone: () => NaN, onSome: Duration.toMillis })
  return millis > 0
    ? millis
    : {
        code: "invalidQuestion",
        detail: `timeout must be a time above zero, such as "5 seconds" or 5000 (ms)`
      }
}

/** How a process that stops waits for its requests. */
export interface Finishing {
  /** Returns once no request has been open for this long. */
  readonly quietFor: (duration: Duration.Input) => Effect.Effect<void>
  /** Refuses further requests, and returns when the open ones have ended. */
  readonly finish: Effect.Effect<void>
}

/** Counts the open requests of one kind, such as `calls`. */
export const makeOpenRequests = (kind: string) => {
  const overloaded: RequestRefusal = {
    code: "overloaded",
    detail: `this process has ${openMax} ${kind} open`
  }
  const isIdle = Latch.makeUnsafe(true)
  let open = 0
  let begun = 0
  let isStopped = false
  const stop = (): void => {
    isStopped = true
  }
  const begin = (): void => {
    begun++
    if (open++ === 0) isIdle.closeUnsafe()
  }
  const end = (): void => {
    if (--open === 0) isIdle.openUnsafe()
  }
  const finishing: Finishing = {
    quietFor: Effect.fnUntraced(function* (duration) {
      for (let seen = -1; seen !== begun;) {
        yield* isIdle.await
        seen = begun
        yield* Effect.sleep(duration)
      }
    }),
    finish: Effect.andThen(Effect.sync(stop), isIdle.await)
  }
  return {
    /** Why no request may begin now, if so. */
    refusal: (): RequestRefusal | undefined => (isStopped ? hasStopped : open >= openMax ? overloaded : undefined),
    begin,
    end,
    /** Counts as a request until the returned function is first called. */
    hold: (): (() => void) => {
      let isHeld = true
      begin()
      return () => {
        if (isHeld) end()
        isHeld = false
      }
    },
    stop,
    finishing
  }
}

export type OpenRequests = ReturnType<typeof makeOpenRequests>
