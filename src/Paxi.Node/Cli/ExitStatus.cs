namespace Paxi.Node.Cli;

/// <summary>The exit codes of the program.</summary>
internal static class ExitStatus
{
    public const int Good = 0;

    /// <summary>A violation was found, or an operation failed for certain.</summary>
    public const int Failed = 1;

    /// <summary>A wrong argument or configuration; nothing was done.</summary>
    public const int Usage = 2;

    /// <summary>The result is unknown, because of a timeout or another limit.</summary>
    public const int Undecided = 3;

    /// <summary>The command succeeded, but output was lost: standard output is closed or on a full disk.</summary>
    public const int Unprinted = 4;

    /// <summary>Interrupted by Ctrl-C. By the convention of shells, this is 128 + SIGINT.</summary>
    public const int Interrupted = 130;
}
