/**
 * An engine that behaves as badly as rqlite does: a majority that commits, and a replica that lags, blocks, and goes
 * back when it restarts.
 */
import type { NodeContext, SimulatedNode } from "../World.ts"
import type { Message, SendLocally } from "./messages.ts"

/** The committed log. Only the judge reads the times. */
export interface Log {
  position: number
  /** Acknowledged writes, in real time. */
  readonly writes: Array<{ readonly position: number; readonly atMillis: number }>
}

/** The other voters. Each confirmation is a log entry that changes no data. */
export const startMajority = (context: NodeContext<Message>, log: Log): SimulatedNode<Message> => {
  context.after(0, "append")
  return {
    receive: (_, from, message) => {
      if (message._tag !== "Confirm") return
      log.position += 1
      context.send(from, { _tag: "Confirmed", id: message.id, position: log.position })
    },
    timer: () => {
      context.send("replica", { _tag: "Append", position: log.position })
      context.after(100, "append")
    }
  }
}

/**
 * The replica. It starts from an old snapshot, answers reads at once, and reports no position until its store is open
 * or during a long write.
 */
export const startReplica = (
  context: NodeContext<Message>,
  { log, run, sendLocally }: { readonly log: Log; readonly run: string; readonly sendLocally: SendLocally }
): SimulatedNode<Message> => {
  const { random } = context
  let applied = Math.floor(random.next() * log.position)
  let isOpen = false
  let busyUntilMillis = -Infinity
  /** Entries that it applies per append; a slow one falls behind though it hears the leader. */
  const pace = random.pick([1, 3, Infinity, Infinity])
  context.after(random.pick([0, random.between(0, 2000)]), "open")
  return {
    receive: (nowMillis, _, message) => {
      if (message._tag === "LongWrite") busyUntilMillis = nowMillis + message.millis
      const isBusy = nowMillis < busyUntilMillis
      if (message._tag === "Append" && isOpen && !isBusy)
        applied = Math.max(applied, Math.min(message.position, applied + pace))
      if (message._tag === "Read") sendLocally("reader", { _tag: "Answer", id: message.id, position: applied })
      if (message._tag === "Identify") sendLocally("reader", { _tag: "Identified", id: message.id, run })
      if (message._tag !== "Observe" || isBusy) return
      const lastChange = String(log.writes.findLast(({ position }) => position <= applied)?.position)
      const observation = isOpen
        ? { position: applied, run, lastChange }
        : { position: undefined, run, lastChange: undefined }
      sendLocally("reader", { _tag: "Observed", id: message.id, observation })
    },
    timer: () => {
      isOpen = true
    }
  }
}
