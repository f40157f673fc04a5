/**
 * Application messages that are piggybacked on gossip. Each node forwards and delivers a message once, for as long as
 * it remembers it.
 */
import type { UserEvent } from "../messages.ts"
import { emit, type SwimState, type Step } from "../swimState.ts"
import { enqueueUser } from "./gossipQueue.ts"
import { itemBytesMax, scheduleGossip } from "./outbox.ts"

/** How many delivered events are remembered, as a multiple of `userEventsMax`. */
const rememberedPerQueued = 8

/** Queues an event for all members, or reports `BroadcastRefused`. */
export const broadcast = (step: Step, name: string, payload: Uint8Array): void => {
  const { state } = step
  const { generation, id } = state.self
  const event: UserEvent = {
    kind: "user",
    origin: id,
    generation,
    name,
    version: state.dissemination.userVersion + 1,
    payload
  }
  const refused = enqueue(step, event)
  if (refused !== undefined) return emit(step, { _tag: "BroadcastRefused", name, reason: refused })
  state.dissemination.userVersion += 1
  remember(state, event)
}

/** Delivers and gossips an event, unless this node has seen it before. */
export const onUserEvent = (step: Step, event: UserEvent): void => {
  const { state } = step
  const known = state.dissemination.userEvents.get(nameOf(event))
  if (
    event.origin === state.self.id ||
    (known !== undefined &&
      (event.generation < known.generation ||
        (event.generation === known.generation && event.version <= known.version)))
  ) {
    state.counters.userEventsRepeated += 1
    return
  }
  remember(state, event)
  if (enqueue(step, event) !== undefined) state.counters.userEventsRefused += 1
  emit(step, { _tag: "UserEventReceived", event })
}

const enqueue = (step: Step, event: UserEvent): "QueueFull" | "TooLarge" | undefined => {
  const { state } = step
  const bytes = state.sizes.item(event)
  if (bytes > itemBytesMax(state)) return "TooLarge"
  if (!enqueueUser(state.dissemination.queue, event, bytes, state.options)) return "QueueFull"
  scheduleGossip(step)
  return undefined
}

const remember = ({ dissemination: { userEvents }, options }: SwimState, event: UserEvent): void => {
  const name = nameOf(event)
  userEvents.delete(name)
  userEvents.set(name, { generation: event.generation, version: event.version })
  if (userEvents.size <= rememberedPerQueued * options.userEventsMax) return
  for (const oldest of userEvents.keys()) {
    userEvents.delete(oldest)
    return
  }
}

const nameOf = ({ name, origin }: UserEvent): string => `${origin} ${name}`
