/**
 * An agent of your own: membership, an election, and one feature with a key, a route, a command and a line in `status`.
 *
 *   COTERIE_CLUSTER=demo COTERIE_GREETER__WORD=Ahoy node custom-agent.ts agent
 *   node custom-agent.ts greet Ann      # Ahoy, Ann
 *   node custom-agent.ts status         # greetings  1 so far
 */
import {
  askAgent,
  defineFeature,
  makeAgent,
  serve,
  Status,
  statusField,
  withDefault
} from "@coterie/node-agent/compose"
import { members } from "@coterie/node-agent/features/members"
import { Console, Effect, Layer, Ref, Schema } from "effect"
import { Argument, Command } from "effect/cli"
import { HttpApiEndpoint, HttpApiGroup } from "effect/http-api"

const GreeterApi = HttpApiGroup.make("greeter").add(
  HttpApiEndpoint.post("greet", "/v1/greetings", {
    payload: Schema.Struct({ name: Schema.String }),
    success: Schema.String
  })
)

const greetings = statusField({ name: "greetings", schema: Schema.Int, line: (count) => `${count} so far` })

const greet = Command.make("greet", { name: Argument.String("name") }, (payload) =>
  askAgent(GreeterApi, (agent) => agent.greeter.greet({ payload })).pipe(Effect.flatMap(Console.log))
).pipe(Command.withDescription("Ask the agent for a greeting"))

const greeter = defineFeature({
  name: "greeter",
  config: { greeter: { word: withDefault(Schema.String, "Hello", "How the agent greets.") } },
  commands: [greet],
  status: [greetings],
  layer: (config) =>
    Layer.effectDiscard(
      Effect.gen(function* () {
        const count = yield* Ref.make(0)
        const status = yield* Status
        yield* status.show(greetings, Ref.get(count))
        yield* serve(GreeterApi, {
          greet: ({ payload }) => Ref.modify(count, (n) => [`${config.greeter.word}, ${payload.name}`, n + 1])
        })
      })
    )
})

// `main()` is the daemon and the command line. `layer(config)` would run the same agent inside a program.
makeAgent([members, greeter]).main()
