namespace Paxi.Bench.Processes;

/// <summary>The run could not start or is invalid. The program prints the message and exits with status 1.</summary>
internal sealed class BenchException(string message, Exception? cause = null) : Exception(message, cause);
