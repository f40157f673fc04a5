/**
 * A process that contends in all three systems. Its arguments are the store and the lease in ms; the messages `join`
 * and `leave` steer it. Every 10 ms it sends its clock and the token with which it leads in each system.
 */
import { joinElection } from "@coterie/election/lead"

import { type Contending, contendWith } from "./peerLocks.ts"

const [store = "", lease = ""] = process.argv.slice(2)
let contending: ReadonlyArray<Contending> = []
let steps = Promise.resolve()

const obey = async (order: unknown) => {
  await Promise.all(contending.map(({ stop }) => stop()))
  contending = []
  if (order === "leave") return
  const ours = await joinElection({ store, lease: Number(lease) })
  contending = [ours, contendWith("redlock", store, Number(lease)), contendWith("SET NX PX", store, Number(lease))]
}

process.on("message", (order) => void (steps = steps.then(() => obey(order))))
setInterval(() => {
  const atMillis = Number(process.hrtime.bigint()) / 1e6
  process.send?.({ atMillis, tokens: contending.map(({ token }) => token() ?? 0) })
}, 10)
