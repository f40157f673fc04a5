/** Runs a program of any language on one machine at a time. It needs neither an agent nor a configuration. */
import { defineFeature } from "../../Feature.ts"
import { leadCommand } from "./commands.ts"

/** Adds `coterie lead`. */
export const lead = defineFeature({ name: "lead", commands: [leadCommand] })
