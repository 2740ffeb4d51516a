import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { judge, judgeAll, simulate } from './actors.mjs'
import { MISTAKES, plant } from './mistakes.mjs'
import { INVARIANTS, Machine, SPEC, parse, typecheck } from './quint.mjs'
import { read } from './replay.mjs'

/** How long a trace is, what some trace of each model must reach, and how many traces each has. */
const RANDOM = {
  paxos: {
    steps: 50,
    witnesses: ['decision', 'decidedAgain', 'adoptedVote', 'overruledVote'],
    models: { three: 200, flexible: 80 },
  },
  wpaxos: {
    steps: 80,
    witnesses: ['decision', 'stolen', 'adoptedVote', 'overruledVote'],
    models: { rows: 70, thin: 220, fz0: 80, fz1: 80 },
  },
  leases: {
    steps: 20,
    invariants: ['freshReads'],
    witnesses: ['localRead', 'readWhileStolen', 'readByThief'],
    models: { three: 200, four: 40 },
  },
  placement: {
    steps: 35,
    invariants: ['agreement', 'completeScans'],
    witnesses: ['chosenWhileJoint', 'chosenUnderBothRules'],
    models: { raise: 100, move: 50, narrow: 30 },
  },
  transactions: {
    steps: 12,
    invariants: ['agreement', 'atomicity', 'settledDryRun', 'noStuckReceipt'],
    witnesses: ['repeatedRound', 'aborted', 'confirmingCommitted', 'forgottenUntilRestart', 'receiptNamesErased'],
    models: { majority: 100, local: 60 },
  },
  sweeps: {
    steps: 40,
    invariants: ['noResurrection', 'nothingLost', 'freshReads', 'freshScans', 'atomicity'],
    witnesses: ['reusedWhileAbsent', 'partOutlivesHome', 'sealOfFailedSweep', 'deletedWhileAbsent'],
    models: { three: 200 },
  },
  reads: {
    steps: 30,
    invariants: ['linearizableReads', 'atomicReads'],
    witnesses: ['quorumRead', 'readAfterSweep', 'readWhileJoint', 'readAfterChange', 'readAfterTransaction'],
    models: { wide: 60, narrow: 50 },
  },
  ranges: {
    steps: 50,
    invariants: [...INVARIANTS, 'freshAbsentReads', 'freshOwnerReads'],
    witnesses: [
      'created', 'createdAgain', 'createdAfterChange', 'contestedCreation', 'readBelowFloor', 'absentInOwnRange',
    ],
    models: { shifted: 100, transposed: 100 },
  },
}

/** Traces in which a mistake is looked for, from its recorded seed on. */
const SEARCH = 1000

function report(isGood, line) {
  console.log(`${isGood ? 'ok  ' : 'FAIL'}  ${line}`)
  if (!isGood) process.exitCode = 1
}

async function randomTraces(seed) {
  for (const [spec, { steps, invariants = INVARIANTS, witnesses, models }] of Object.entries(RANDOM)) {
    const parsed = await typecheck(await parse(join(SPEC, `${spec}_random.qnt`)))
    for (const [model, traces] of Object.entries(models)) {
      const machine = new Machine(parsed, model, seed)
      if (spec === 'wpaxos') report(machine.holds('quorumsMeet'), `${spec} ${model}: quorumsMeet`)
      const found = machine.run({ invariants, witnesses, traces, steps })
      const reached = witnesses.map((witness, index) => `${witness} in ${found.reached[index]}`).join(', ')
      report(!found.isViolated && !found.reached.includes(0), `${spec} ${model}: ` + (found.isViolated
        ? `violated; in spec/, npx quint run ${spec}_random.qnt --backend typescript --main ${model} `
          + `--seed ${found.seed} --max-steps ${steps} --invariants ${invariants.join(' ')}`
        : `the invariants hold in ${traces} traces; ${reached}`))
    }
  }
}

function checkSeed({ spec, model, name, invariant, trace: seed }, planted, steps) {
  const found = new Machine(planted, model, seed).run({ invariants: [invariant], traces: SEARCH, steps })
  report(found.isViolated && found.traces === 1, `${spec} ${model}, ${name}: ` + (
    !found.isViolated ? `${invariant} holds in ${SEARCH} traces`
    : found.traces > 1 ? `found by seed ${found.seed}, not by ${seed}; write that into spec/README.md`
    : `seed ${seed} breaks ${invariant} in step ${found.length}`))
}

function checkCounterexample({ spec, model, name, invariant, trace }, planted, correct) {
  const [holdsWith, holdsWithout] = [planted, correct].map(parsed => {
    const machine = new Machine(parsed, model)
    if (!machine.take(trace)) throw new Error(`${trace} of ${spec} ${model} is not enabled`)
    return machine.holds(invariant)
  })
  report(holdsWithout && !holdsWith, `${spec} ${model}, ${name}: ${trace} ` + (
    !holdsWithout ? `breaks ${invariant} even without the mistake`
    : holdsWith ? `does not break ${invariant}`
    : `breaks ${invariant}`))
}

async function mistakes(directory) {
  for (const [spec, { steps }] of Object.entries(RANDOM)) {
    const rows = MISTAKES.filter(mistake => mistake.spec === spec)
    if (rows.length === 0) report(false, `${spec}: the table in spec/README.md has no mistake`)
    let correct
    for (const mistake of rows) {
      const planted = await plant(mistake, directory)
      if (/^\d/.test(mistake.trace)) checkSeed(mistake, planted, steps)
      else checkCounterexample(mistake, planted, correct ??= await parse(join(SPEC, `${spec}_random.qnt`)))
    }
  }
}

async function main([verb, ...rest], scratch, signal) {
  if (verb === 'replay' && rest.length > 0) {
    for (const path of rest) await judge(read(path), report)
  } else if (verb === 'random' && /^\d*$/.test(rest.join(' '))) {
    await randomTraces(rest[0] ?? 1)
  } else if (verb === 'mistakes' && rest.length === 0) {
    await mistakes(scratch)
  } else if (verb === undefined || (verb === 'actors' && rest.length === 0)) {
    // They take the other core meanwhile.
    const simulations = simulate(scratch, signal)
    if (verb === undefined) {
      await randomTraces(1)
      await mistakes(scratch)
    }
    for (const problem of await simulations) report(false, problem)
    await judgeAll(scratch, report)
  } else {
    throw new Error('the arguments may be none, random [SEED], mistakes, actors, or replay FILE...')
  }
}

const scratch = mkdtempSync(join(tmpdir(), 'paxi-spec-'))
const children = new AbortController()
try {
  await main(process.argv.slice(2), scratch, children.signal)
} catch (problem) {
  console.error(`spec/check: ${problem.message}`)
  process.exitCode = 2
} finally {
  children.abort()
  rmSync(scratch, { recursive: true, force: true })
}
