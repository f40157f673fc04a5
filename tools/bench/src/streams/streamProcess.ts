/** The writer or a reader of a system, as a process. It says `ready`, and then answers each `Order` of its parent. */
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises"

import { percentile } from "@coterie/tools-trials/harness/latencies"
import { drawFrom } from "@coterie/tools-trials/harness/randomNumbers"

import { drawText } from "../harness/drawText.ts"
import { type Message, now, type Place, rooms } from "./StreamSystem.ts"
import { streamSystems, type SystemName } from "./streamSystems.ts"

/** What the process is started with, as one JSON argument. */
export interface EndSettings {
  readonly system: SystemName
  readonly role: "writer" | "reader"
  readonly place: Place
}

/** What a reader got of one `Write`. */
export interface Received {
  readonly millis: number
  readonly p99Millis: number
}

/** The messages to write. */
export interface Round {
  readonly messages: number
  /** By default, the writer goes as fast as it can. */
  readonly perSecond?: number
  /** Draws the texts. */
  readonly seed?: number
}

/** What the parent asks for. */
export type Order =
  /** The writer greets every room. A reader answers whether it has been greeted in all. */
  | { readonly _tag: "Greet" }
  | ({ readonly _tag: "Write" } & Round)
  /** Answers `Received`. */
  | { readonly _tag: "Await"; readonly messages: number }

const { place, role, system: name } = JSON.parse(process.argv[2] ?? "{}") as EndSettings
const { system } = await streamSystems[name]()

const greeted = new Set<string>()
let latencies: Array<number> = []
let firstSentAt = Infinity
let lastReadAt = 0

const onMessage = ({ number, room, sentAt }: Message): void => {
  if (number < 0) return void greeted.add(room)
  firstSentAt = Math.min(firstSentAt, sentAt)
  lastReadAt = now()
  latencies.push(lastReadAt - sentAt)
}

const publish = role === "writer" ? await system.write(place) : undefined
if (role === "reader") await system.read(place, onMessage)

const write = async ({ messages, perSecond, seed = 1 }: Round): Promise<true> => {
  const draw = drawFrom(seed)
  const texts = Array.from({ length: messages }, () => drawText(draw, 24))
  const began = now()
  for (let number = 0; number < messages;) {
    const due = perSecond === undefined ? number + 100 : ((now() - began) * perSecond) / 1000
    for (; number < Math.min(due, messages); number++)
      publish?.({ room: rooms[number % rooms.length] ?? "", number, sentAt: now(), text: texts[number] ?? "" })
    await (perSecond === undefined ? nextTurn() : sleep(1))
  }
  return true
}

const received = async (messages: number): Promise<Received> => {
  const deadline = now() + 60_000
  while (latencies.length < messages && now() < deadline) await sleep(20)
  if (latencies.length !== messages) throw new Error(`${name}: ${latencies.length} of ${messages} messages arrived`)
  const found = { millis: lastReadAt - firstSentAt, p99Millis: percentile(latencies, 0.99) }
  latencies = []
  firstSentAt = Infinity
  return found
}

const obey = async (order: Order): Promise<boolean | Received> => {
  if (order._tag === "Write") return write(order)
  if (order._tag === "Await") return received(order.messages)
  for (const room of rooms) publish?.({ room, number: -1, sentAt: 0, text: "" })
  return greeted.size === rooms.length
}

process.on("message", (order: Order) => void obey(order).then((result) => process.send?.(result)))
process.on("disconnect", () => process.exit())
process.send?.("ready")
