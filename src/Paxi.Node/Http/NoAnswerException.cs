namespace Paxi.Node.Configuration;

/// <summary>No replica answers at addresses that may well be right; nothing was done. The message is one line.</summary>
internal class NoAnswerException(string message) : Exception(message);

/// <summary>The replicas do not answer this caller; the line names the right that it lacks.</summary>
internal sealed class DeniedException(string message) : NoAnswerException(message);
