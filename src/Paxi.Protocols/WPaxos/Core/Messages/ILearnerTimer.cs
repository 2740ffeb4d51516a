namespace Paxi.Protocols.WPaxos;

/// <summary>
/// A timer message of the learner. It changes no key, and does not rely on the execution of earlier messages, so a
/// backup's pause does not defer it.
/// </summary>
internal interface ILearnerTimer;
