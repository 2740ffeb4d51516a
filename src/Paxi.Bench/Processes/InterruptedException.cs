namespace Paxi.Bench.Processes;

/// <summary>Ctrl-C or SIGTERM ended the run (exit status 130). The message says which results were saved.</summary>
internal sealed class InterruptedException(string message, Exception? cause = null) : OperationCanceledException(message, cause);
