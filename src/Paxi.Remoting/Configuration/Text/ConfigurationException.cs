namespace Paxi.Actors.Configuration;

/// <summary>
/// The configuration, or an argument that overrides it, is invalid. The message is one line that names the key, the
/// allowed values and the location. The command line exits with status 2.
/// </summary>
public sealed class ConfigurationException(string message, Exception? cause = null) : Exception(message, cause);
