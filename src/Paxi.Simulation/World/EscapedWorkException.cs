namespace Paxi.TestKit.World;

/// <summary>
/// Thrown when work enters the simulation from another thread, for example through an Ask timeout, PipeTo, Task.Run,
/// Task.Delay or real I/O. No seed can reproduce the timing of such work, so the run fails.
/// </summary>
public sealed class EscapedWorkException(string message) : Exception(message);
