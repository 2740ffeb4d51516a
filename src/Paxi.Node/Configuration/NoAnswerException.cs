namespace Paxi.Node.Configuration;

/// <summary>No replica answers at addresses that may well be right; nothing was done. The message is one line.</summary>
internal sealed class NoAnswerException(string message) : Exception(message);
