/** Commands for the members' keys and the callers' tokens. */
import { KeyId } from "@coterie/membership"
import { Effect } from "effect"
import { Argument, Command, Flag } from "effect/cli"

import { roles } from "../api/core/access.ts"
import { asking } from "./runCommand.ts"

const keyringModule = () => import("../features/keyring/cli/keyring.ts")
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
export const keyring = Command.make("keyring").pipe(
  Command.withDescription("The keys of all members; to rotate: generate, install, use, remove"),
  Command.withSubcommands([
    Command.make("generate", {}, () =>
      Effect.flatMap(Effect.promise(keyringModule), ({ generateKey }) => generateKey)
    ).pipe(Command.withDescription("Print a new key; no agent is asked")),
    Command.make("list", {}, () => asking(keyringModule, ({ listKeys }) => listKeys)).pipe(
      Command.withDescription("Ids of the keys that the members hold, and which one they seal with")
    ),
    Command.make(
      "install",
      {
        file: Argument.String("file").pipe(
          Argument.withDescription("File with the key, or - for the standard input")
        )
      },
      ({ file }) => asking(keyringModule, ({ installKey }) => installKey(file))
    ).pipe(Command.withDescription("Give every member a key; exit code 6 unless each living one has it")),
    Command.make("use", { keyId, force }, (wanted) =>
      asking(keyringModule, ({ useKey }) => useKey(wanted))
    ).pipe(Command.withDescription("Have every member seal with a key; refused unless each holds it")),
    Command.make("remove", { keyId, force }, (wanted) =>
      asking(keyringModule, ({ removeKey }) => removeKey(wanted))
    ).pipe(Command.withDescription("Have every member forget a key; refused while one seals with it"))
  ])
)

/** `coterie token` */
export const token = Command.make("token").pipe(
  Command.withDescription("Tokens for callers on other machines"),
  Command.withSubcommands([
    Command.make(
      "create",
      {
        name: Argument.String("name").pipe(
          Argument.withDescription("Whose token it is; audit lines name it")
        ),
        role: Flag.Literals("role", roles).pipe(
          Flag.withDescription(
            "probe: who leads, metrics; viewer: all that can be read; operator: changes too"
          )
        ),
        file: Flag.String("file").pipe(
          Flag.withMetavar("FILE"),
          Flag.withDescription("Add its hash to this file, the agents' api.tokens_file"),
          Flag.optional
        )
      },
      ({ file, ...holder }) =>
        Effect.flatMap(
          Effect.promise(() => import("./token.ts")),
          ({ createToken }) => createToken(holder, file)
        )
    ).pipe(Command.withDescription("Print a new token; no agent is asked"))
  ])
)
