/** The writer or a reader of a system, as a process. It says `ready`, and then answers each `Order` of its parent. */
import { setImmediate as nextTurn } from "node:timers/promises"

import { pollUntil } from "@coterie/tools-engines"
import { now } from "@coterie/tools-trials/harness/now"
import { drawFrom } from "@coterie/tools-trials/harness/randomNumbers"

import { drawText } from "../harness/drawText.ts"
import { type Message, type Place, rooms } from "./StreamSystem.ts"
import { streamSystems, type SystemName } from "./streamSystems.ts"

/** What the process is started with, as one JSON argument. */
export interface EndSettings {
  readonly system: SystemName
  readonly role: "writer" | "reader"
  readonly place: Place
}

/** The messages to write. */
export interface Round {
  readonly messages: number
  /** Draws the texts. */
  readonly seed?: number
}

/** What the parent asks for. */
export type Order =
  /** The writer greets every room. A reader answers whether it has been greeted in all. */
  | { readonly _tag: "Greet" }
  | ({ readonly _tag: "Write" } & Round)
  /** Answers with the ms from the first write to the last read. */
  | { readonly _tag: "Await"; readonly messages: number }

const { place, role, system: name } = JSON.parse(process.argv[2] ?? "{}") as EndSettings
const { system } = await streamSystems[name]()

const greeted = new Set<string>()
let count = 0
let firstSentAt = Infinity
let lastReadAt = 0

const onMessage = ({ number, room, sentAt }: Message): void => {
  if (number < 0) return void greeted.add(room)
  firstSentAt = Math.min(firstSentAt, sentAt)
  lastReadAt = now()
  count++
}

const publish = role === "writer" ? await system.write(place) : undefined
if (role === "reader") await system.read(place, onMessage)

const write = async ({ messages, seed = 1 }: Round): Promise<true> => {
  const draw = drawFrom(seed)
  const texts = Array.from({ length: messages }, () => drawText(draw, 24))
  for (let number = 0; number < messages;) {
    const due = number + 100
    for (; number < Math.min(due, messages); number++)
      publish?.({ room: rooms[number % rooms.length] ?? "", number, sentAt: now(), text: texts[number] ?? "" })
    await nextTurn()
  }
  return true
}

const received = async (messages: number): Promise<number> => {
  const missing = () => (count === messages ? undefined : `${name}: ${count} of ${messages} messages arrived`)
  await pollUntil(missing, { timeoutMillis: 60_000, intervalMillis: 20 })
  const found = lastReadAt - firstSentAt
  count = 0
  firstSentAt = Infinity
  return found
}

const obey = async (order: Order): Promise<boolean | number> => {
  if (order._tag === "Write") return write(order)
  if (order._tag === "Await") return received(order.messages)
  for (const room of rooms) publish?.({ room, number: -1, sentAt: 0, text: "" })
  return greeted.size === rooms.length
}

process.on("message", (order: Order) => void obey(order).then((result) => process.send?.(result)))
process.on("disconnect", () => process.exit())
process.send?.("ready")
