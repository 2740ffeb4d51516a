using System.Runtime.InteropServices;

namespace Paxi.Node.Cli;

/// <summary>A user's command that was started, with its descendants as far as the platform can track them.</summary>
internal interface IRunningCommand : IDisposable
{
    /// <summary>Completes with the command's exit status when all tracked processes have ended.</summary>
    Task<int> Ended { get; }

    /// <summary>
    /// Whether the deadline has passed without being moved. The processes may then have been killed, even while this
    /// process was suspended. Always false without a <see cref="CommandWatchdog"/>.
    /// </summary>
    bool IsOverdue { get; }

    /// <param name="deadline">In ticks of the machine's clock.</param>
    void MoveDeadline(long deadline);

    /// <summary>Forwards a signal that this process has received.</summary>
    void Forward(PosixSignal signal);

    /// <summary>Kills the processes that exist now. Repeat it until <see cref="Ended"/>: they may start more.</summary>
    void Kill();
}
