/** One end of a system, as a process. It says `ready`, and then answers each `Order` of its parent. */
import { monitorEventLoopDelay } from "node:perf_hooks"

import { percentile } from "@coterie/tools-trials/harness/latencies"
import { drawFrom } from "@coterie/tools-trials/harness/randomNumbers"

import { cpuMicros } from "../harness/cpuMicros.ts"
import type { Call, Message, Place } from "./CallSystem.ts"
import { callSystems, type SystemName } from "./callSystems.ts"
import { type MethodName, methods } from "./methods.ts"

/** What the process is started with, as one JSON argument. */
export interface EndSettings {
  readonly system: SystemName
  readonly method: MethodName
  readonly role: "owner" | "caller"
  readonly place: Place
}

/** Calls in a closed loop. */
export interface Steady {
  readonly calls: number
  /** The caller's processor time for all calls. */
  readonly cpuMicros: number
  readonly perSecond: number
  readonly medianMicros: number
  readonly p99Micros: number
}

/** Calls that were all made at once. */
export interface Burst {
  readonly failed: number
  readonly millis: number
}

/** What a process went through since it was last asked. */
export interface Strain {
  readonly shardsLost: number
  /** Processor time since the start. */
  readonly cpuMicros: number
  readonly longestStallMillis: number
  /** Resident memory now, and at its peak since the start. */
  readonly residentBytes: number
  readonly peakBytes: number
}

/** Which requests to draw. `size` is the number of rows in each. */
interface Requests {
  readonly seed?: number
  readonly size?: number
}

/** What the parent asks for. */
export type Order =
  | ({ readonly _tag: "Steady"; readonly concurrency: number; readonly millis: number } & Requests)
  | { readonly _tag: "Burst"; readonly calls: number }
  | { readonly _tag: "Strain" }

const { method: methodName, place, role, system: name } = JSON.parse(process.argv[2] ?? "{}") as EndSettings
const method = methods[methodName]

const accounts = 1024
/** Limits the time and memory that large requests take before the calls start. */
const rowsMax = 20_000

/** Draws requests, and returns a function that sends the one with the given number and checks its reply. */
const checkedCalls = (call: Call, { seed = 1, size = 1 }: Requests) => {
  const draw = drawFrom(seed)
  const length = Math.min(accounts, Math.ceil(rowsMax / size))
  const requests = Array.from({ length }, (_, index) => method.draw(draw, `account-${index}`, size))
  return async (number: number): Promise<void> => {
    const request = requests[number % length] as Message
    const reply = await call(request)
    if (reply.account !== request.account || !method.isReply(request, reply)) throw new Error("a wrong reply")
  }
}

const steady = async (call: Call, order: Extract<Order, { _tag: "Steady" }>): Promise<Steady> => {
  const { concurrency, millis } = order
  const checkedCall = checkedCalls(call, order)
  const cpuBefore = cpuMicros()
  const latencies: Array<number> = []
  const began = performance.now()
  let made = 0
  const loop = async (): Promise<void> => {
    for (let now = began; now < began + millis;) {
      const before = now
      await checkedCall(made++)
      now = performance.now()
      latencies.push(1000 * (now - before))
    }
  }
  await Promise.all(Array.from({ length: concurrency }, loop))
  return {
    calls: made,
    cpuMicros: cpuMicros() - cpuBefore,
    perSecond: (1000 * made) / (performance.now() - began),
    medianMicros: percentile(latencies, 0.5),
    p99Micros: percentile(latencies, 0.99)
  }
}

const burst = async (call: Call, calls: number): Promise<Burst> => {
  const checkedCall = checkedCalls(call, {})
  const began = performance.now()
  const results = await Promise.allSettled(Array.from({ length: calls }, (_, index) => checkedCall(index)))
  return {
    failed: results.filter(({ status }) => status === "rejected").length,
    millis: performance.now() - began
  }
}

const { system } = await callSystems[name]()
const stalls = monitorEventLoopDelay()
let shardsLost = 0

const strain = (): Strain => {
  const found = {
    shardsLost,
    cpuMicros: cpuMicros(),
    longestStallMillis: stalls.max / 1e6,
    residentBytes: process.memoryUsage.rss(),
    peakBytes: 1024 * process.resourceUsage().maxRSS
  }
  stalls.reset()
  return found
}

const obey = async (call: Call | undefined, order: Order): Promise<Steady | Burst | Strain> => {
  if (call === undefined || order._tag === "Strain") return strain()
  return order._tag === "Burst" ? burst(call, order.calls) : steady(call, order)
}

if (role === "owner") await system.serve(place, method, () => shardsLost++)
const call = role === "caller" ? await system.connect(place, method) : undefined
stalls.enable()
process.on("message", (order: Order) => void obey(call, order).then((result) => process.send?.(result)))
process.on("disconnect", () => process.exit())
process.send?.("ready")
