/** Two kinds of shards that call each other. docs/reference/shards.md explains kinds. */
import { ShardKind } from "@coterie/rebalancer"
import { Effect, Schema } from "effect"

export class RoomFull extends Schema.TaggedError<RoomFull>()("RoomFull", { room: Schema.String }) {}

export const Rooms = ShardKind.make({
  name: "rooms",
  shards: 12,
  request: Schema.Struct({ user: Schema.String }),
  reply: Schema.Int, // the number of members
  error: RoomFull
})

export const Users = ShardKind.make({
  name: "users",
  shards: 12,
  request: Schema.TaggedUnion({ Join: { room: Schema.String }, Notify: { text: Schema.String } }),
  reply: Schema.Array(Schema.String), // the user's inbox
  error: RoomFull
})

// Each of these runs once for every shard that this process gets. Its memory is lost when the shard moves.
const runRooms = Effect.fn(function* () {
  const rooms = new Map<string, Set<string>>()
  yield* Rooms.answer(
    Effect.fn(function* ({ key: room, question: { user } }) {
      const members = rooms.get(room) ?? new Set<string>()
      if (members.size >= 2 && !members.has(user)) return yield* new RoomFull({ room })
      rooms.set(room, members.add(user))
      for (const member of members)
        yield* Users.call(member, { _tag: "Notify", text: `${user} is in ${room}` })
      return members.size
    })
  )
})

const runUsers = Effect.fn(function* () {
  const inboxes = new Map<string, ReadonlyArray<string>>()
  yield* Users.answer(
    Effect.fn(function* ({ key: user, question }) {
      if (question._tag === "Join") yield* Rooms.call(question.room, { user })
      else inboxes.set(user, [...(inboxes.get(user) ?? []), question.text])
      return inboxes.get(user) ?? []
    })
  )
})

export const service = ShardKind.merge(Rooms.layer({ run: runRooms }), Users.layer({ run: runUsers }))

export const join = (user: string, room: string) =>
  Users.call(user, { _tag: "Join", room }, { timeout: "30 seconds" })

export const ready = Effect.all([Rooms.use((rooms) => rooms.ready), Users.use((users) => users.ready)])
