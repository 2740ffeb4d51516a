namespace Paxi.Node.HttpCommon;

/// <summary>No replica answers at addresses that may be correct. Nothing was done. The message is one line.</summary>
internal class NoAnswerException(string message) : Exception(message);

/// <summary>The replicas deny this caller. The message names the missing permission.</summary>
internal sealed class DeniedException(string message) : NoAnswerException(message);
