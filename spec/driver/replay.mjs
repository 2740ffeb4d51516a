// Turns what the actors report into actions of the specification, and has Quint take them one by one. No rule of the
// protocol is here. What is not reported (prepares, proposals) is put in where it can have happened, and is judged too.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { Machine, SPEC, parse } from './quint.mjs'

/** 2.3 is 23, and 7.2.3 is 723. */
const number = dotted => Number(dotted.replaceAll('.', ''))
const quoted = JSON.stringify
const proposal = step => `{ ballot: ${number(step.ballot)}, slot: ${step.slot}, batch: ${quoted(step.batch)} }`
const ownerOf = ballot => ballot.slice(-3)
const majority = run => Math.floor(run.zones * run.nodes / 2) + 1

const WORDS = {
  paxos: {
    constants: run =>
      `REPLICAS = grid(${run.zones}, ${run.nodes}), Q1 = ${run.q1 || majority(run)}, Q2 = ${run.q2 || majority(run)}`,
    prepare: s => `prepare(${number(s.ballot)})`,
    promise: s => `promise(${number(s.replica)}, ${number(s.ballot)})`,
    lead: s => `lead(${number(s.replica)}, ${number(s.ballot)})`,
    propose: s => `propose(${proposal(s)})`,
    vote: s => `vote(${number(s.replica)}, ${proposal(s)})`,
    decide: s => `decide(${proposal(s)})`,
  },
  wpaxos: {
    constants: run => `OBJECTS = Set(${[...new Set(run.steps.flatMap(s => s.log ?? []))].map(log => quoted(log))}), `
      + `ZONES = ${run.zones}, NODES = ${run.nodes}, FZ = ${run.rows ? 0 : run.fz}, FN = ${run.rows ? 0 : run.fn}`,
    crash: s => `crash(${number(s.replica)})`,
    prepare: s => `steal(${number(ownerOf(s.ballot))}, ${quoted(s.log)}, ${number(s.ballot)})`,
    promise: s => `promise(${number(s.replica)}, ${quoted(s.log)}, ${number(s.ballot)})`,
    lead: s => `own(${number(s.replica)}, ${quoted(s.log)}, ${number(s.ballot)})`,
    propose: s => `propose(${number(ownerOf(s.ballot))}, ${quoted(s.log)}, ${proposal(s)})`,
    vote: s => `vote(${number(s.replica)}, ${quoted(s.log)}, ${proposal(s)})`,
    decide: s => `decide(${quoted(s.log)}, ${proposal(s)})`,
  },
}

const FIELDS = {
  'start': ['replica', 'epoch'],
  'lose disk': ['replica'],
  'create': ['replica', 'log', 'ballot'],
  'promise': ['replica', 'log', 'ballot'],
  'lead': ['replica', 'log', 'ballot'],
  'vote': ['replica', 'log', 'ballot', 'slot', 'batch'],
  'decide': ['replica', 'log', 'slot', 'batch'],
}

/** A file of `paxi simulate --steps`, up to `cut`: the first step of what is not specified, if there is one. */
export function read(path) {
  const [run, ...all] = readFileSync(path, 'utf8').trimEnd().split('\n').map((text, index) => {
    try {
      return { ...JSON.parse(text), line: index + 1 }
    } catch {
      throw new Error(`${path}:${index + 1}: no JSON; the file must be one of paxi simulate --steps`)
    }
  })
  if (!WORDS[run.algorithm]) throw new Error(`${path}: the algorithm is ${run.algorithm}; it may be paxos or wpaxos`)
  if (run.replicas < run.zones * run.nodes) throw new Error(`${path}: zones of unequal size are not specified; write --nodes 3,3,3`)
  if (run.placement) throw new Error(`${path}: runs with placement rules are not replayed; add --set 'placement = []'`)
  const odd = all.find(s => !FIELDS[s.step]?.every(field => field in s))
  if (odd) throw new Error(`${path}:${odd.line}: an unknown step, or one that lacks a field; see spec/README.md`)
  const cut = all.find(s => s.step === 'lose disk' || s.step === 'create' || s.epoch > 1)
  // A spare zone starts long before it joins.
  const isSpare = s => s.step === 'start' && parseInt(s.replica) > run.zones
  return { ...run, cut, steps: all.filter(s => (!cut || s.line < cut.line) && !isSpare(s)) }
}

/** The actions of a run in their order, each with the reported step that it is there for. */
function translate(run) {
  const words = WORDS[run.algorithm]
  // A list for the beginning and one for each step, so that what shows late can be put behind an earlier step.
  const lists = [[]]
  const [started, led, offered, implied] = [new Map(), new Map(), new Map(), new Set()]
  for (const step of run.steps) {
    const here = []
    lists.push(here)
    const add = (list, action) => list.push({ action, step })
    const once = (list, action) => implied.has(action) || (implied.add(action), add(list, action))
    const [ballot, content] = [quoted([step.log, step.ballot]), quoted([step.log, step.slot, step.batch])]
    switch (step.step) {
      case 'start':
        started.set(step.replica, here)
        if (words.crash) add(here, words.crash(step))
        break
      case 'promise':
        once(lists[0], words.prepare(step))
        add(here, words.promise(step))
        break
      case 'lead':
        // Where a crash is specified, the winner must have asked since its last one.
        if (words.crash) add(started.get(step.replica) ?? here, words.prepare(step))
        led.set(ballot, here)
        add(here, words.lead(step))
        break
      case 'vote':
        once(led.get(ballot) ?? here, words.propose(step))
        offered.set(content, (offered.get(content) ?? new Set()).add(words.decide(step)))
        add(here, words.vote(step))
        break
      case 'decide':
        // A learner does not say in which ballot.
        add(here, `any { ${[...offered.get(content) ?? [words.decide({ ...step, ballot: '0' })]].join(', ')} }`)
        break
    }
  }
  return lists.flat()
}

/** The first action that the specification does not allow, as { action, step }; undefined when it allows all. */
export async function replay(run) {
  const parsed = await parse(join(SPEC, 'replay.qnt'), `module replay {
    import ballots.* from "./ballots"
    import ${run.algorithm}(${WORDS[run.algorithm].constants(run)}).* from "./${run.algorithm}"
  }`)
  const machine = new Machine(parsed, 'replay')
  machine.take('init')
  return translate(run).find(({ action }) => !machine.take(action))
}

/** What happened in a run: a replay of calm ones would show little. */
export function census(run) {
  const counts = { 'decisions': 0, 'restarts': 0, 'changes of leader': 0, 'adopted votes': 0 }
  const last = new Map()
  for (const s of run.steps) {
    const key = quoted([s.step, s.step === 'start' ? s.replica : s.log, s.slot, s.batch])
    const before = last.get(key)
    if (s.step === 'vote' && before && number(s.ballot) <= number(before.ballot)) continue
    last.set(key, s)
    if (s.step === 'decide' && !before) counts['decisions']++
    if (s.step === 'start' && before) counts['restarts']++
    if (s.step === 'lead' && before && before.replica !== s.replica) counts['changes of leader']++
    if (s.step === 'vote' && before && s.batch !== 'no-op') counts['adopted votes']++
  }
  return counts
}
