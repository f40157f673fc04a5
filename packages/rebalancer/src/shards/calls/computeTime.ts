/**
 * The time that handlers compute, without the time that they await.
 *
 * The thread works for at most one account at a time. A promise belongs to the account under which it was made, and so
 * does the code that runs when it continues. Callbacks of timers and sockets belong to no account.
 */
import { performance } from "node:perf_hooks"
import v8 from "node:v8"

/** The time of one call. */
export interface Account {
  millis: number
}

let current: Account | undefined
let sinceMillis = 0

/** Charges the time from now on to this account, or to none. Returns the account before, to switch back to. */
export const switchAccount = (next: Account | undefined): Account | undefined => {
  const previous = current
  if (previous === next) return previous
  const nowMillis = performance.now()
  if (previous !== undefined) previous.millis += nowMillis - sinceMillis
  sinceMillis = nowMillis
  current = next
  return previous
}

/** The time of an account so far, in ms. */
export const computeMillis = (account: Account): number =>
  account.millis + (account === current ? performance.now() - sinceMillis : 0)

const owner = Symbol("coterie.account")
type Owned = Promise<unknown> & { [owner]?: Account }

let followers = 0
let stopHooks: Function | undefined

/**
 * Charges what runs after an `await` too, until the returned function is called. This slows down all promises of the
 * process a little.
 */
export const followPromises = (): (() => void) => {
  followers += 1
  stopHooks ??= startHooks()
  return () => {
    if (--followers > 0) return
    if (stopHooks !== undefined) Reflect.apply(stopHooks, undefined, [])
    stopHooks = undefined
    current = undefined
  }
}

/**
 * Undefined where promises have no hooks, as on Bun. Only the time up to a handler's first `await` is charged there.
 * Deno has the hooks only in the module's default export.
 */
const startHooks = (): Function | undefined => {
  try {
    return v8.promiseHooks.createHook({
      init: (promise: Owned) => {
        if (current !== undefined) promise[owner] = current
      },
      before: (promise: Owned) => switchAccount(promise[owner]),
      after: () => switchAccount(undefined)
    })
  } catch {
    return undefined
  }
}
