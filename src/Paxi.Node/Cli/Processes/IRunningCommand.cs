using System.Runtime.InteropServices;

namespace Paxi.Node.Cli.Processes;

/// <summary>A user's command that was started, with its descendants as far as the platform can track them.</summary>
internal interface IRunningCommand : IDisposable
{
    /// <summary>Completes with the command's exit status when all tracked processes have ended.</summary>
    Task<int> Ended { get; }

    /// <summary>Forwards a signal that this process has received.</summary>
    void Forward(PosixSignal signal);

    /// <summary>Kills the processes that exist now. Repeat it until <see cref="Ended"/>: they may start more.</summary>
    void Kill();
}
