/** Commands for the members' keys. */
import { Effect, Schema } from "effect"
import { Argument, Command, Flag } from "effect/cli"

import { asking } from "../../cli/runCommand.ts"

const keyringModule = () => import("./cli/keyring.ts")
/** `KeyId` of @coterie/membership once more, because importing it would load that whole package for every command. */
const KeyId = Schema.String.check(
  Schema.isPattern(/^[0-9a-f]{8}$/, { message: "expected 8 hexadecimal digits" })
)
const keyId = Argument.String("key-id").pipe(
  Argument.withDescription("Id of a key, as coterie keyring list shows it"),
  Argument.withSchema(KeyId)
)
const force = Flag.Boolean("force").pipe(
  Flag.withDescription(
    "Change the keys although members are dead; a member that returns without the right key is cut off"
  ),
  Flag.withDefault(false),
  Flag.withoutNegation
)

/** `coterie keyring` */
export const keyringCommand = Command.make("keyring").pipe(
  Command.withDescription("List or rotate the members' keys: generate, install, use, remove"),
  Command.withSubcommands([
    Command.make("generate", {}, () =>
      Effect.flatMap(Effect.promise(keyringModule), ({ generateKey }) => generateKey)
    ).pipe(Command.withDescription("Print a new key without contacting an agent")),
    Command.make("list", {}, () => asking(keyringModule, ({ listKeys }) => listKeys)).pipe(
      Command.withDescription("Ids of the keys that the members hold, and which key they encrypt with")
    ),
    Command.make(
      "install",
      {
        file: Argument.String("file").pipe(
          Argument.withDescription("File with the key, or - for the standard input")
        )
      },
      ({ file }) => asking(keyringModule, ({ installKey }) => installKey(file))
    ).pipe(
      Command.withDescription("Install a key on every member; exit code 6 if a live member did not get it")
    ),
    Command.make("use", { keyId, force }, (wanted) =>
      asking(keyringModule, ({ useKey }) => useKey(wanted))
    ).pipe(
      Command.withDescription("Make every member encrypt with a key; refused if a member lacks the key")
    ),
    Command.make("remove", { keyId, force }, (wanted) =>
      asking(keyringModule, ({ removeKey }) => removeKey(wanted))
    ).pipe(Command.withDescription("Remove a key from every member; refused while a member encrypts with it"))
  ])
)
