namespace Paxi.Node.Common;

/// <summary>
/// An argument is invalid. The message is one line with the argument, the allowed values and the actual value.
/// </summary>
internal sealed class UsageException(string message) : Exception(message);
