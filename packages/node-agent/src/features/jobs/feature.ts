/** Shows how scheduled jobs went. It needs neither an agent nor a configuration. */
import { defineFeature } from "../../Feature.ts"
import { jobsCommand } from "./commands.ts"

/** Adds `coterie jobs`. */
export const jobs = defineFeature({ name: "jobs", commands: [jobsCommand] })
