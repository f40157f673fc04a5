/** What operators see of the methods of entities. */
import { type Context, Function, Metric } from "effect"

import type { QueuedMethod } from "../../calls/oneAtATime.ts"

export interface MethodMetrics extends QueuedMethod {
  readonly observe: (millis: number) => void
}

const handlerSeconds = (kind: string, method: string) =>
  Metric.histogram("shards_handler_seconds", {
    description: "Time that the handlers of entities took, without the wait for their key's turn",
    boundaries: [0.001, 0.005, 0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 60],
    attributes: { space: kind, method }
  })

const waitingCalls = (kind: string, method: string) =>
  Metric.gauge("shards_waiting_calls", {
    description: "Calls that are waiting for their key's turn, or for their entity to be built",
    attributes: { space: kind, method }
  })

/** The metrics of each method of a kind, which appear with the method's first call. */
export const methodMetrics = (kind: string, services: Context.Context<never>) =>
  Function.memoize(({ name }: { readonly name: string }): MethodMetrics => {
    const seconds = handlerSeconds(kind, name)
    const waiting = waitingCalls(kind, name)
    waiting.modifyUnsafe(0, services)
    return {
      observe: (millis) => seconds.updateUnsafe(millis / 1000, services),
      countWaiting: (change) => waiting.modifyUnsafe(change, services)
    }
  })
