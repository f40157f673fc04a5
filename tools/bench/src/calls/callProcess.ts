/** One end of a system, as a process. It says `ready`, and then answers each `Order` of its parent. */
import { monitorEventLoopDelay } from "node:perf_hooks"

import { percentile } from "@coterie/tools-trials/harness/latencies"

import type { Call, Place } from "./CallSystem.ts"
import { callSystems, type SystemName } from "./callSystems.ts"

/** What the process is started with, as one JSON argument. */
export interface EndSettings {
  readonly system: SystemName
  readonly role: "owner" | "caller"
  readonly place: Place
}

/** Calls in a closed loop. */
export interface Steady {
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
  readonly longestStallMillis: number
  /** Resident memory now, and at its peak since the start. */
  readonly residentBytes: number
  readonly peakBytes: number
}

/** What the parent asks for. */
export type Order =
  | { readonly _tag: "Steady"; readonly concurrency: number; readonly millis: number }
  | { readonly _tag: "Burst"; readonly calls: number }
  | { readonly _tag: "Strain" }

const accounts = Array.from({ length: 1024 }, (_, index) => `account-${index}`)

const checkedCall = async (call: Call, amount: number): Promise<void> => {
  const account = accounts[amount % accounts.length] ?? ""
  const answer = await call({ account, amount })
  if (answer.account !== account || answer.balance !== amount + 1) throw new Error("a wrong answer")
}

const steady = async (call: Call, concurrency: number, millis: number): Promise<Steady> => {
  const latencies: Array<number> = []
  const began = performance.now()
  let made = 0
  const loop = async (): Promise<void> => {
    for (let now = began; now < began + millis;) {
      const before = now
      await checkedCall(call, made++)
      now = performance.now()
      latencies.push(1000 * (now - before))
    }
  }
  await Promise.all(Array.from({ length: concurrency }, loop))
  return {
    perSecond: (1000 * made) / (performance.now() - began),
    medianMicros: percentile(latencies, 0.5),
    p99Micros: percentile(latencies, 0.99)
  }
}

const burst = async (call: Call, calls: number): Promise<Burst> => {
  const began = performance.now()
  const results = await Promise.allSettled(Array.from({ length: calls }, (_, index) => checkedCall(call, index)))
  return {
    failed: results.filter(({ status }) => status === "rejected").length,
    millis: performance.now() - began
  }
}

const { place, role, system: name } = JSON.parse(process.argv[2] ?? "{}") as EndSettings
const { system } = await callSystems[name]()
const stalls = monitorEventLoopDelay()
let shardsLost = 0

const strain = (): Strain => {
  const found = {
    shardsLost,
    longestStallMillis: stalls.max / 1e6,
    residentBytes: process.memoryUsage.rss(),
    peakBytes: 1024 * process.resourceUsage().maxRSS
  }
  stalls.reset()
  return found
}

const obey = async (call: Call | undefined, order: Order): Promise<Steady | Burst | Strain> => {
  if (call === undefined || order._tag === "Strain") return strain()
  return order._tag === "Burst" ? burst(call, order.calls) : steady(call, order.concurrency, order.millis)
}

if (role === "owner") await system.serve(place, () => shardsLost++)
const call = role === "caller" ? await system.connect(place) : undefined
stalls.enable()
process.on("message", (order: Order) => void obey(call, order).then((result) => process.send?.(result)))
process.on("disconnect", () => process.exit())
process.send?.("ready")
