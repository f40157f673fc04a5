/** The completions of a shell. They offer what the help lists. */
import { Context } from "effect"
import { type Command, type CommandSpec, Completions } from "effect/cli"

import type { Feature } from "../../Feature.ts"
import { Values } from "../../runtime/Values.ts"
import { argumentName, childrenOf, specAt, usedFlags, valueName } from "./commandSpecs.ts"

interface Wanted {
  readonly root: Command.Command.Any
  readonly features: ReadonlyArray<Feature>
  readonly shell: Completions.Shell
}

/** The script. Its head says how to install it. */
export const completionScript = async (wanted: Wanted): Promise<string> => {
  const { root, shell } = wanted
  const script = Completions.generate(root.name, shell, await describe(wanted, specAt(root, [root.name])))
  return script
    .replace(/^# Installation:\n(# .*\n)+/m, `# ${installation(root.name)[shell]}\n`)
    .replace(/^complete -F /m, "complete -o default -F ")
}

const installation = (program: string): Record<Completions.Shell, string> => ({
  bash: `Add this line to ~/.bashrc: source <(${program} completion bash)`,
  zsh: `Add this line to ~/.zshrc, after compinit: source <(${program} completion zsh)`,
  fish: `Run once: ${program} completion fish > ~/.config/fish/completions/${program}.fish`,
  powershell: `Add this line to $PROFILE: ${program} completion powershell | Out-String | Invoke-Expression`
})

const describe = async (wanted: Wanted, spec: CommandSpec.Spec): Promise<Completions.CommandDescriptor> => ({
  name: spec.name,
  description: spec.shortDescription ?? spec.description,
  flags: await Promise.all(usedFlags(spec).map((flag) => describeFlag(wanted, flag))),
  arguments: await Promise.all(
    spec.arguments.map(async (argument) => ({
      name: argument.name,
      description: argumentName(argument),
      required: argument.required,
      variadic: argument.variadic !== undefined,
      type: await typeOf(wanted, argument, argumentName(argument))
    }))
  ),
  subcommands: await Promise.all(childrenOf(wanted.root, spec).map((child) => describe(wanted, child)))
})

const describeFlag = async (wanted: Wanted, flag: CommandSpec.Flag): Promise<Completions.FlagDescriptor> => {
  const value = valueName(flag)
  return {
    name: flag.name,
    aliases: flag.aliases,
    description: flag.description,
    type: value === undefined ? { _tag: "Boolean" } : await typeOf(wanted, flag, value),
    optionalValue: flag.optionalValue !== undefined,
    repeatable: flag.variadic !== undefined,
    negation: flag.scope._tag === "Global" ? false : (flag.negation ?? false)
  }
}

/**
 * Files are strings to the parser, because each command explains by itself why it cannot read one. So the placeholder
 * decides.
 */
const typeOf = async (
  { features, shell }: Wanted,
  { annotations, type }: CommandSpec.Argument,
  placeholder: string
): Promise<Completions.ArgumentType> => {
  const values = Context.getOrUndefined(annotations, Values)
  if (values !== undefined) return { _tag: "Choice", values: await values(features) }
  if (type._tag === "Choice") return type
  if (type._tag !== "Path" && !/FILE|DIRECTORY|PATH|COMMAND/.test(placeholder)) return { _tag: "String" }
  // With no choices, bash falls back to its own completion, which unlike the script's can descend into a directory.
  if (shell === "bash") return { _tag: "Choice", values: [] }
  return { _tag: "Path", pathType: placeholder === "DIRECTORY" ? "directory" : "file" }
}
