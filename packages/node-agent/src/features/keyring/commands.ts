/** Commands for the members' keys. */
import { Effect, Schema } from "effect"
import { Argument, Command } from "effect/cli"

import { withHelp } from "../../cli/help/withHelp.ts"
import { onOff } from "../../cli/onOff.ts"
import { readFlags, changeFlags } from "../../cli/options.ts"
import { asking } from "../../cli/runCommand.ts"

const keyringModule = () => import("./cli/keyring.ts")
/** `KeyId` of @coterie/membership once more, because importing it would load that whole package for every command. */
const KeyId = Schema.String.check(Schema.isPattern(/^[0-9a-f]{8}$/, { message: "expected 8 hexadecimal digits" }))
const keyId = Argument.String("key-id").pipe(
  Argument.withDescription("Id of a key, as coterie keyring list shows it"),
  Argument.withSchema(KeyId)
)
const force = onOff(
  "force",
  "Change the keys although members are dead; a member that returns without the right key is cut off"
)

/** `coterie keyring` */
export const keyringCommand = Command.make("keyring").pipe(
  withHelp({
    description: "List or rotate the members' keys: generate, install, use, remove",
    uses: [],
    examples: {}
  }),
  Command.withSubcommands([
    Command.make("generate", {}, () =>
      Effect.flatMap(Effect.promise(keyringModule), ({ generateKey }) => generateKey)
    ).pipe(
      withHelp({
        description: "Print a new key without contacting an agent",
        uses: ["json"],
        examples: { "coterie keyring generate > new.key": "Create a key" }
      })
    ),
    Command.make("list", {}, () => asking(keyringModule, ({ listKeys }) => listKeys)).pipe(
      withHelp({
        description: "List the keys that the members hold, and which key they encrypt with",
        uses: readFlags,
        examples: { "coterie keyring list": "Show the ids of the keys" }
      })
    ),
    Command.make(
      "install",
      {
        file: Argument.String("file").pipe(Argument.withDescription("File with the key, or - for the standard input"))
      },
      ({ file }) => asking(keyringModule, ({ installKey }) => installKey(file))
    ).pipe(
      withHelp({
        description: "Install a key on every member; exit code 6 if a live member did not get it",
        uses: changeFlags,
        examples: { "coterie keyring install new.key": "Give a new key to every member" }
      })
    ),
    Command.make("use", { keyId, force }, (wanted) => asking(keyringModule, ({ useKey }) => useKey(wanted))).pipe(
      withHelp({
        description: "Make every member encrypt with a key; refused if a member lacks the key",
        uses: changeFlags,
        examples: { "coterie keyring use 3f2a9c1e": "Encrypt with the new key" }
      })
    ),
    Command.make("remove", { keyId, force }, (wanted) =>
      asking(keyringModule, ({ removeKey }) => removeKey(wanted))
    ).pipe(
      withHelp({
        description: "Remove a key from every member; refused while a member encrypts with it",
        uses: changeFlags,
        examples: { "coterie keyring remove 7b01d4aa": "Remove the old key" }
      })
    )
  ])
)
