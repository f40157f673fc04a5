/** What a command and its parameters tell the help and the completions. */
import { assertKnown } from "@coterie/membership/internal/options"
import { Context } from "effect"
import { Command } from "effect/cli"

import type { CommonFlag } from "../options.ts"

/** The help of a command. */
export interface CommandHelp {
  /** One sentence without a full stop. */
  readonly description: string
  /** What each command line does. Write the program as `coterie`; the help shows its real name. */
  readonly examples: Readonly<Record<string, string>>
  /**
   * The common flags that the command uses, such as `json`. It accepts the others too, but its help omits them.
   * Default: all.
   */
  readonly uses?: ReadonlyArray<CommonFlag>
  /** What follows the command's name in its usage line. Default: its arguments, then `[flags]`. */
  readonly usage?: string
}

/** The annotation of a command that has its help from `withHelp`. */
export class Help extends Context.Service<Help, CommandHelp>()("@coterie/node-agent/cli/help/withHelp/Help") {}

/** Gives a command its description and examples. A command with subcommands also shows the first example of each. */
export const withHelp = (help: CommandHelp) => {
  assertKnown("withHelp", ["description", "examples", "uses", "usage"], help)
  return <Name extends string, Input, Shared, E, R>(
    self: Command.Command<Name, Input, Shared, E, R>
  ): Command.Command<Name, Input, Shared, E, R> =>
    self.pipe(
      Command.withDescription(help.description),
      Command.withExamples(({ commandPath: [program = "coterie"] }) =>
        Object.entries(help.examples).map(([line, description]) => ({
          command: line.replace("coterie ", `${program} `),
          description
        }))
      ),
      Command.annotate(Help, help)
    )
}

/** The annotation of the root command with the program's version. */
export class Version extends Context.Service<Version, string>()("@coterie/node-agent/cli/help/withHelp/Version") {}
